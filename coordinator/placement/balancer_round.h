// One decision of a Balancer: what it looks at, and what it has found out so far.
#ifndef RINGLEADER_COORDINATOR_PLACEMENT_BALANCER_ROUND_H_
#define RINGLEADER_COORDINATOR_PLACEMENT_BALANCER_ROUND_H_

#include <algorithm>
#include <map>
#include <set>

#include "coordinator/placement/balancer.h"

namespace ringleader::coordinator {

struct Balancer::Round {
  const Metadata& metadata;
  const Observations& seen;
  const Instant now;
  Decision decision;
  std::set<uint64_t> alive;  // nodes
  std::set<uint64_t> dead;   // nodes whose replicas are to be replaced
  PartitionLeaders leaders;
  bool is_resizing = false;  // a partition does not have the desired number of replicas
  size_t moves = 0;          // under way or begun now
  std::map<uint64_t, size_t> moves_into;
  std::map<uint64_t, uint64_t> bytes_into;  // that those moves bring, by node
  std::set<uint64_t> planned;               // partitions whose move begins now
  std::set<uint64_t> splitting;             // partitions that are sealed, or are asked to seal now
  std::set<uint64_t> diverged;  // partitions of which a replica differs from the majority

  const v1::ReplicaReport* Replica(uint64_t node, uint64_t partition) const {
    const auto found = seen.find(node);
    if (found == seen.end()) return nullptr;
    const auto replica = found->second.replicas.find(partition);
    return replica == found->second.replicas.end() ? nullptr : &replica->second;
  }
  // Returns the size of a snapshot of the partition.
  uint64_t BytesOf(uint64_t partition) const {
    const auto led = leaders.find(partition);
    if (led == leaders.end()) return 0;
    return std::max(led->second.report->bytes(), led->second.report->file_bytes());
  }
  void CountMove(uint64_t partition, uint64_t to_node) {
    ++moves;
    ++moves_into[to_node];
    bytes_into[to_node] += BytesOf(partition);
  }
  // Returns true if the node can store the partition besides those that are moving there.
  bool HasRoom(uint64_t node, uint64_t partition) const {
    const auto moving = bytes_into.find(node);
    return seen.at(node).HasRoomFor(BytesOf(partition) +
                                    (moving == bytes_into.end() ? 0 : moving->second));
  }
  v1::Command& NewCommand() { return decision.commands.emplace_back(); }
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_PLACEMENT_BALANCER_ROUND_H_
