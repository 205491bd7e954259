#include "node/membership/demand_meter.h"

#include <map>
#include <utility>

namespace ringleader {

void DemandMeter::Maintain(const Instant& now, TableQueues& queues, CapacityLimits& capacity) {
  const double seconds = std::chrono::duration<double>(HolderElapsed(measured_, now)).count();
  if (seconds < 1) return;
  measured_ = now;
  std::map<uint64_t, coordinator::v1::TableDemand> by_id;
  for (const auto& [id, counts] : queues.TakeCounts()) {
    by_id[id].mutable_served()->set_reads(static_cast<double>(counts.reads) / seconds);
    by_id[id].mutable_served()->set_writes(static_cast<double>(counts.writes) / seconds);
    by_id[id].set_throttled(static_cast<double>(counts.throttled) / seconds);
  }
  for (const auto& [id, units] : capacity.TakeDemand()) {
    by_id[id].mutable_units()->set_reads(units.reads / seconds);
    by_id[id].mutable_units()->set_writes(units.writes / seconds);
  }
  demands_.clear();
  for (auto& [id, demand] : by_id) demands_.emplace_back(std::move(demand)).set_id(id);
}

}  // namespace ringleader
