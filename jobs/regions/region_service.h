// RegionService replicates the global tables while its coordinator is the metadata leader, and
// answers the calls of the Regions service (jobs/global-tables.md).
//
// Threads: public methods may be called on any thread, and only the destructor blocks. All state
// but the published report belongs to one executor.
#ifndef RINGLEADER_JOBS_REGIONS_REGION_SERVICE_H_
#define RINGLEADER_JOBS_REGIONS_REGION_SERVICE_H_

#include <memory>
#include <string>
#include <vector>

#include "client/routing/map_watcher.h"
#include "common/metrics/metrics.h"
#include "jobs/regions/region_calls.h"

namespace ringleader::regions {

struct RegionOptions {
  std::string region;  // empty: only a stored name counts
  PeerDialer dial;
  RegionLimits limits = {};
};

class RegionService {
 public:
  // `metadata` must outlive the object.
  RegionService(RegionOptions options, std::vector<std::string> coordinators,
                backup::MetadataPort& metadata, Network& network, Threads& threads, Clock& clock,
                Random random);
  ~RegionService();
  RegionService(const RegionService&) = delete;
  RegionService& operator=(const RegionService&) = delete;

  void SetFence(backup::Fence fence);
  void Call(std::string method, v1::RegionRequest request, RegionCall::Done done);

  // Only the metadata leader has alarms and metrics.
  std::vector<std::string> Warnings() const;
  void Collect(MetricSink& sink) const;

 private:
  struct Report {
    std::string region;
    std::vector<v1::ReplicaInfo> replicas;
    std::vector<std::string> warnings;
  };

  absl::Status Dispatch(const std::string& method, const std::shared_ptr<RegionCall>& call);
  void Wake();
  void Tick();
  void TickLater();
  absl::Status TakeView(const backup::ClusterView& view);
  void AdvanceReplicas(const backup::ClusterView& view, v1::ChangeJobs& change);
  void Publish(const std::vector<v1::Table>& tables, const absl::Status& status);

  const RegionOptions options_;
  Random random_;
  const std::unique_ptr<Executor> executor_;
  client::Router router_;
  const std::shared_ptr<client::MapWatcher> watcher_;
  triggers::StreamWatcher log_watcher_;
  const RegionParts parts_;

  backup::Fence fence_;
  std::shared_ptr<RegionTerm> term_;  // null unless the fence is current and durable
  Replicas replicas_;
  uint64_t peers_revision_ = 0;  // under which the replicas were made
  bool is_ticking_ = false;
  bool is_wanted_ = false;  // another tick is needed
  bool is_watching_ = false;

  mutable Mutex mutex_;
  backup::Fence posted_fence_ ABSL_GUARDED_BY(mutex_);
  Report report_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader::regions

#endif  // RINGLEADER_JOBS_REGIONS_REGION_SERVICE_H_
