// LeadershipYield transfers the metadata's leadership away from a sick coordinator. The
// pause between its transfers doubles, so that a wrong verdict cannot pass the leadership around.
//
// Threads: the control executor.
#ifndef RINGLEADER_COORDINATOR_CONTROL_LEADERSHIP_YIELD_H_
#define RINGLEADER_COORDINATOR_CONTROL_LEADERSHIP_YIELD_H_

#include <set>

#include "common/async/backoff.h"
#include "coordinator/metadata/metadata_store.h"

namespace ringleader::coordinator {

class LeadershipYield {
 public:
  explicit LeadershipYield(MetadataStore& store) : store_(store) {}

  // Transfers to the first of these coordinators that is a current voter, unless the pause lasts.
  void ConsiderSuccessors(const std::set<uint64_t>& coordinators, const Instant& now);

 private:
  MetadataStore& store_;
  async::Backoff backoff_{std::chrono::seconds(5), std::chrono::minutes(10)};
  Duration pause_{0};
  Instant yielded_;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_CONTROL_LEADERSHIP_YIELD_H_
