// DemandMeter turns a node's request counts into the rates that it reports for each table. It
// also passes the time of each table, and any overload, to `ringctl top` and the health checks.
//
// Threads: the node's executor.
#ifndef RINGLEADER_NODE_MEMBERSHIP_DEMAND_METER_H_
#define RINGLEADER_NODE_MEMBERSHIP_DEMAND_METER_H_

#include <vector>

#include "node/partition/queue/table_queues.h"
#include "node/partition/state/capacity_limits.h"
#include "ringleader/coordinator/v1/membership.pb.h"

namespace ringleader {

class DemandMeter {
 public:
  DemandMeter(const Instant& now, const Registry& registry, serving::Activity& activity)
      : registry_(registry), activity_(activity), measured_(now) {}

  // Takes the counts once a second.
  void Maintain(const Instant& now, TableQueues& queues, CapacityLimits& capacity);
  const std::vector<coordinator::v1::TableDemand>& demands() const { return demands_; }

 private:
  const Registry& registry_;
  serving::Activity& activity_;
  Instant measured_;
  std::vector<coordinator::v1::TableDemand> demands_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_MEMBERSHIP_DEMAND_METER_H_
