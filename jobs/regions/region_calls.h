// The handlers of the Regions service. Each runs on the service's executor, with a loaded term of a
// region that has a name.
#ifndef RINGLEADER_JOBS_REGIONS_REGION_CALLS_H_
#define RINGLEADER_JOBS_REGIONS_REGION_CALLS_H_

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "jobs/regions/replica.h"

namespace ringleader::regions {

// One call. It is answered with an unknown outcome if its term ends first.
class RegionCall {
 public:
  using Done = std::function<void(const v1::RegionResponse&)>;

  RegionCall(v1::RegionRequest request, Done done)
      : request_(std::move(request)), done_(std::move(done)) {}
  ~RegionCall() { Refuse(absl::UnknownError("the metadata leader has changed")); }
  RegionCall(const RegionCall&) = delete;
  RegionCall& operator=(const RegionCall&) = delete;

  const v1::RegionRequest& request() const { return request_; }
  // Only the first answer counts.
  void Answer(const v1::RegionResponse& response) {
    if (const Done done = std::exchange(done_, nullptr)) done(response);
  }
  void Refuse(const absl::Status& status) { Answer(RefusalOf(status)); }

 private:
  const v1::RegionRequest request_;
  Done done_;
};

using Replicas = std::map<uint64_t, std::shared_ptr<Replica>>;  // by Replication.id

// The references are valid in every callback of `term`.
struct CallScope {
  std::shared_ptr<RegionCall> call;
  RegionTerm& term;
  const Replicas& replicas;
  Random& random;
  std::function<void()> wake;  // makes the service look at its tables

  const v1::RegionRequest& request() const { return call->request(); }
  // Reads the table that the request names, which is null if there is none, and refuses the call
  // if `step` returns an error.
  void WithTable(std::function<absl::Status(const v1::Table*)> step) const;
  // Commits the change and answers with the table.
  void Commit(v1::ChangeJobs change) const;
};

// Each returns an error only if it has neither answered nor continued.
absl::Status AddRegion(const CallScope& scope);
absl::Status RemoveRegion(const CallScope& scope);
absl::Status ListRegions(const CallScope& scope);
absl::Status AddReplica(const CallScope& scope);
absl::Status RemoveReplica(const CallScope& scope);

absl::Status HashReplica(const CallScope& scope);
absl::Status DescribeReplica(const CallScope& scope);
absl::Status InviteReplica(const CallScope& scope);
absl::Status ExchangeReports(const CallScope& scope);
absl::Status WriteReplica(const CallScope& scope);

}  // namespace ringleader::regions

#endif  // RINGLEADER_JOBS_REGIONS_REGION_CALLS_H_
