#include "node/membership/statistics_report.h"

#include "common/process/features.h"

namespace ringleader {

void AddStatistics(LeaderStatistics& leaders, const Registry& registry,
                   coordinator::v1::ReplicaReport& report) {
  LeaderStatistics::Changes changes = leaders.TakeChanges(report.partition(), report.term());
  if (changes.counted_ms == 0) return;
  const bool lists_all = !HasFeature(registry.cluster_version(), feature::kSmallReports);
  if (lists_all) {
    for (const auto& [owner, table] : registry.AllTablesOf(report.partition())) {
      for (const uint64_t id : KeyIdsOf(*table)) changes.figures.try_emplace(id);
    }
  } else {
    report.set_counted_ms(changes.counted_ms);
    report.set_replaces_statistics(changes.is_complete);
  }
  for (const auto& [id, figures] : changes.figures) {
    const int64_t counted_ms = figures.is_current ? changes.counted_ms : figures.counted_ms;
    if (lists_all && counted_ms == 0 && figures.backfilled == 0) continue;
    coordinator::v1::Statistics& statistics = *report.add_statistics();
    statistics.set_id(id);
    statistics.set_items(figures.items);
    statistics.set_bytes(figures.bytes);
    statistics.set_backfilled(figures.backfilled);
    statistics.set_counted_ms(counted_ms);
    statistics.set_current(figures.is_current && !lists_all);
  }
}

}  // namespace ringleader
