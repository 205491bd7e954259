#include "node/membership/statistics_report.h"

namespace ringleader {

void AddStatistics(LeaderStatistics& leaders, coordinator::v1::ReplicaReport& report) {
  LeaderStatistics::Changes changes = leaders.TakeChanges(report.partition(), report.term());
  if (changes.counted_ms == 0) return;
  report.set_counted_ms(changes.counted_ms);
  report.set_replaces_statistics(changes.is_complete);
  for (const auto& [id, figures] : changes.figures) {
    const int64_t counted_ms = figures.is_current ? changes.counted_ms : figures.counted_ms;
    coordinator::v1::Statistics& statistics = *report.add_statistics();
    statistics.set_id(id);
    statistics.set_items(figures.items);
    statistics.set_bytes(figures.bytes);
    statistics.set_backfilled(figures.backfilled);
    statistics.set_counted_ms(counted_ms);
    statistics.set_current(figures.is_current);
  }
}

}  // namespace ringleader
