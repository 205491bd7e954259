// DemandMeter turns a node's request counts into the rates that it reports for each table.
//
// Threads: the node's executor.
#ifndef RINGLEADER_NODE_MEMBERSHIP_DEMAND_METER_H_
#define RINGLEADER_NODE_MEMBERSHIP_DEMAND_METER_H_

#include <vector>

#include "node/partition/state/capacity_limits.h"
#include "node/service/table_queues.h"
#include "ringleader/coordinator/v1/membership.pb.h"

namespace ringleader {

class DemandMeter {
 public:
  explicit DemandMeter(const Instant& now) : measured_(now) {}

  // Takes the counts once a second.
  void Maintain(const Instant& now, TableQueues& queues, CapacityLimits& capacity);
  const std::vector<coordinator::v1::TableDemand>& demands() const { return demands_; }

 private:
  Instant measured_;
  std::vector<coordinator::v1::TableDemand> demands_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_MEMBERSHIP_DEMAND_METER_H_
