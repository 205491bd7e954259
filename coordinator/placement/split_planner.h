// SplitPlanner decides which partitions split and drives each split (node/splits.md):
//
//   a partition is too large, too busy or asked for   directive: seal it
//   its leader reports the seal                       command: replace it with its children
//   both children have had a leader                   directive: destroy the parent's replicas
//
// The balancer creates the children's replicas as those of any new partition. Nothing is durable
// before the seal, so a new metadata leader forgets the requests of operators. Not thread-safe.
#ifndef RINGLEADER_COORDINATOR_PLACEMENT_SPLIT_PLANNER_H_
#define RINGLEADER_COORDINATOR_PLACEMENT_SPLIT_PLANNER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "absl/status/status.h"
#include "coordinator/metadata/metadata.h"
#include "coordinator/placement/decision.h"
#include "coordinator/placement/divergences.h"
#include "coordinator/placement/observations.h"

namespace ringleader::coordinator {

class SplitPlanner {
 public:
  struct Options {
    uint64_t bytes = 0;  // see BalancerOptions
    uint64_t load = 0;
    Duration load_for{0};
    // A node keeps a parent for at most this long to create its replicas of the children.
    Duration parent_kept_for{0};
  };

  explicit SplitPlanner(const Options& options) : options_(options) {}

  void Reset();
  // Records an operator's request, which lasts a minute. Errors name why it cannot be met.
  absl::Status Request(const Metadata& metadata, const Observations& seen,
                       const v1::SplitPartitionRequest& request, const Instant& now);
  // Adds to `splitting` the partitions that must not begin a move. A disputed partition splits only
  // on request, because its children would no longer show the dispute.
  void Decide(const Metadata& metadata, const Observations& seen, const PartitionLeaders& leaders,
              const Disputes& disputes, const Instant& now, Decision& decision,
              std::set<uint64_t>& splitting);

 private:
  struct Requested {
    uint64_t token = 0;
    Instant since;
  };

  // `roomy` is the leader's node if one of its appliers is idle, and otherwise null.
  std::optional<v1::SealPartition> Wanted(uint64_t partition, const v1::ReplicaReport& report,
                                          const NodeSeen* roomy, const Instant& now);
  void DestroyParents(const Metadata& metadata, const Observations& seen,
                      const PartitionLeaders& leaders, const Instant& now, Decision& decision);

  const Options options_;
  std::map<uint64_t, Requested> requests_;  // all three by partition
  std::map<uint64_t, Instant> busy_since_;
  std::map<uint64_t, Instant> settled_since_;  // of parents whose children have had leaders
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_PLACEMENT_SPLIT_PLANNER_H_
