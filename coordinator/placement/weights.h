// Evens out bytes and load between nodes whose replica counts are already even. A pure function.
#ifndef RINGLEADER_COORDINATOR_PLACEMENT_WEIGHTS_H_
#define RINGLEADER_COORDINATOR_PLACEMENT_WEIGHTS_H_

#include <cstdint>
#include <vector>

#include "coordinator/placement/placement.h"

namespace ringleader::coordinator {

// What one replica of a partition costs its node.
struct PartitionWeight {
  uint64_t bytes = 0;
  double load = 0;  // requests per second
};

// Bytes or load count only if the average node has at least this much.
struct WeightOptions {
  uint64_t node_bytes_min = 256 << 20;
  double node_load_min = 1000;
};

// Returns two moves that exchange a heavy replica of the heaviest node for a light one of a lighter
// node, or none if the nodes are within a fifth of each other or no exchange helps enough. The
// exchange keeps the replica counts and the zone rule. A weight is the sum of the shares of all
// bytes and of all load.
std::vector<Move> ExchangeByWeight(const std::vector<PlacementNode>& nodes,
                                   const Assignment& current,
                                   const std::vector<PartitionWeight>& weights,
                                   const WeightOptions& options);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_PLACEMENT_WEIGHTS_H_
