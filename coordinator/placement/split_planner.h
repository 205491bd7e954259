// SplitPlanner decides which partitions split and drives each split (node/splits.md):
//
//   a partition has a reason (split_reasons.h)        directive: seal it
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
#include <utility>

#include "absl/status/status.h"
#include "coordinator/metadata/metadata.h"
#include "coordinator/placement/decision.h"
#include "coordinator/placement/divergences.h"
#include "coordinator/placement/hindered_splits.h"
#include "coordinator/placement/observations.h"
#include "coordinator/placement/split_reasons.h"

namespace ringleader::coordinator {

class SplitPlanner {
 public:
  // A node keeps a parent for at most `parent_kept_for` to create its replicas of the children.
  explicit SplitPlanner(const SplitOptions& options, Duration parent_kept_for = Duration(0))
      : options_(options), parent_kept_for_(parent_kept_for) {}

  void Reset();
  // Records an operator's request, which lasts a minute. Errors name why it cannot be met.
  absl::Status Request(const Metadata& metadata, const Observations& seen,
                       const v1::SplitPartitionRequest& request, const Instant& now);
  // Adds to `splitting` the partitions that must not begin a move. A disputed partition splits only
  // on request, because its children would no longer show the dispute.
  void Decide(const Metadata& metadata, const Observations& seen, const PartitionLeaders& leaders,
              const Disputes& disputes, const Instant& now, Decision& decision,
              std::set<uint64_t>& splitting);
  const HinderedSplits& hindered() const { return hindered_; }

 private:
  struct Requested {
    uint64_t token = 0;
    Instant since;
  };

  // The reason that each partition has, and since when.
  using Onsets = std::map<uint64_t, std::pair<v1::SplitReason, Instant>>;

  static bool HasLasted(Onsets& onsets, uint64_t partition, const std::optional<SplitCause>& cause,
                        const Instant& now);
  std::optional<SplitCause> Wanted(uint64_t partition, const SplitReasons& reasons,
                                   const Instant& now);
  v1::SealPartition Directive(const v1::Partition& partition, const SplitCause& cause);
  void DestroyParents(const Metadata& metadata, const Observations& seen,
                      const PartitionLeaders& leaders, const Instant& now, Decision& decision);

  const SplitOptions options_;
  const Duration parent_kept_for_;
  std::map<uint64_t, Requested> requests_;  // all by partition
  Onsets strained_;
  Onsets extended_;
  HinderedSplits hindered_{options_.strain_for};
  std::map<uint64_t, v1::SplitReason> ordered_;
  std::map<uint64_t, Instant> settled_since_;  // of parents whose children have had leaders
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_PLACEMENT_SPLIT_PLANNER_H_
