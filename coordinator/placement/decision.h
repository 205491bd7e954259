// The input and output that the metadata leader's planners share in one round.
#ifndef RINGLEADER_COORDINATOR_PLACEMENT_DECISION_H_
#define RINGLEADER_COORDINATOR_PLACEMENT_DECISION_H_

#include <cstdint>
#include <map>
#include <vector>

#include "ringleader/coordinator/v1/coordinator.pb.h"
#include "ringleader/coordinator/v1/metadata.pb.h"

namespace ringleader::coordinator {

struct PartitionLeader {
  uint64_t node = 0;
  const v1::ReplicaReport* report = nullptr;  // valid during the round
};
// By partition. A partition without a known, live leader is absent.
using PartitionLeaders = std::map<uint64_t, PartitionLeader>;

struct Decision {
  std::vector<v1::Command> commands;
  std::map<uint64_t, v1::NodeOrders> orders;  // by node
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_PLACEMENT_DECISION_H_
