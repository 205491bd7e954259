// SplitReasons finds why a partition should split, if it should (docs/operations/scaling.md).
//
// Each partition makes writes dearer, and a split cannot be undone. It therefore needs a reason
// that it will cure: a limit is reached here, and there is room elsewhere. A cluster that was
// created with --partitions splits only at --split-bytes and --split-load.
//
// It is a view of one round of the balancer, and keeps no state.
#ifndef RINGLEADER_COORDINATOR_PLACEMENT_SPLIT_REASONS_H_
#define RINGLEADER_COORDINATOR_PLACEMENT_SPLIT_REASONS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "coordinator/metadata/metadata.h"
#include "coordinator/placement/decision.h"
#include "coordinator/placement/observations.h"

namespace ringleader::coordinator {

struct SplitOptions {
  // A partition splits above this size; 0 turns that off. In a cluster with fewer than eight
  // partitions, the bound is at most `first_bytes` for each, rounded down to a power of two.
  uint64_t bytes = uint64_t{8} << 30;
  uint64_t first_bytes = uint64_t{1} << 30;
  // It also splits after `load_for` with more requests per second than `load`, unless that is 0.
  uint64_t load = 0;
  Duration load_for = std::chrono::minutes(5);
  // A strain on the processor or the disk must last this long.
  Duration strain_for = std::chrono::seconds(8);
  // One node more than the replicas must stay this long, because it may only replace another.
  Duration spare_node_for = std::chrono::minutes(1);
  double applier_saturated = 0.8;  // of its time
  double waiting_reads_max = 4;    // on average
};

struct SplitCause {
  v1::SplitReason reason = v1::SPLIT_REASON_NONE;
  std::string evidence;       // for the log
  Duration must_last{0};      // before the partition splits
  std::string obstacle = {};  // if it is not empty, this is why a split would not help
};

class SplitReasons {
 public:
  // The references outlive the object.
  SplitReasons(const SplitOptions& options, const Metadata& metadata, const Observations& seen,
               const PartitionLeaders& leaders);

  // Both take a partition that has a leader. They prefer a cause without an obstacle.
  std::optional<SplitCause> OfLoad(uint64_t partition) const;
  std::optional<SplitCause> OfExtent(uint64_t partition) const;

 private:
  struct Host {
    size_t leaders = 0;
    std::set<uint64_t> leading_appliers;
    double waiting_reads = 0;
  };

  size_t CountNodes() const;
  bool HasSpareApplier(uint64_t node) const;
  uint64_t FindRoomyNode(uint64_t strained, v1::SplitReason reason) const;
  std::optional<SplitCause> OfProcessor(uint64_t partition, const PartitionLeader& leader) const;
  std::optional<SplitCause> OfCompactions(const PartitionLeader& leader) const;
  std::optional<SplitCause> OfReads(const PartitionLeader& leader) const;
  std::optional<SplitCause> OfRate(const PartitionLeader& leader) const;
  std::string ObstacleToLoadSplit(const PartitionLeader& leader, v1::SplitReason reason) const;

  const SplitOptions& options_;
  const Metadata& metadata_;
  const Observations& seen_;
  const PartitionLeaders& leaders_;
  std::map<uint64_t, Host> hosts_;  // the nodes that can take work
  size_t nodes_ = 0;                // that the partitions should cover
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_PLACEMENT_SPLIT_REASONS_H_
