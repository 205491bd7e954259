// One decision of a Balancer: what it looks at, and what it has found out so far.
#ifndef RINGLEADER_COORDINATOR_PLACEMENT_BALANCER_ROUND_H_
#define RINGLEADER_COORDINATOR_PLACEMENT_BALANCER_ROUND_H_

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
  std::set<uint64_t> planned;    // partitions whose move begins now
  std::set<uint64_t> splitting;  // partitions that are sealed, or are asked to seal now
  std::set<uint64_t> diverged;   // partitions of which a replica differs from the majority

  const v1::ReplicaReport* Replica(uint64_t node, uint64_t partition) const {
    const auto found = seen.find(node);
    if (found == seen.end()) return nullptr;
    const auto replica = found->second.replicas.find(partition);
    return replica == found->second.replicas.end() ? nullptr : &replica->second;
  }
  v1::Command& NewCommand() { return decision.commands.emplace_back(); }
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_PLACEMENT_BALANCER_ROUND_H_
