#include "coordinator/health/table_statistics.h"

#include <algorithm>
#include <set>

namespace ringleader::coordinator {

void TableStatistics::Record(const v1::ReplicaReport& report) {
  if (!report.leads()) return;
  if (report.counted_ms() != 0) {
    Reporter& reporter = reporters_[report.partition()];
    if (report.term() < reporter.term) return;
    reporter = {report.term(), report.counted_ms()};
    oldest_report_ms_.reset();
    if (report.replaces_statistics()) ForgetUnlisted(report);
  }
  for (const v1::Statistics& reported : report.statistics()) {
    Figures& figures = figures_[reported.id()][report.partition()];
    figures.backfilled = reported.backfilled() > 0 ? std::min(reported.backfilled(), 1.0) : 0;
    figures.is_current = reported.current();
    if (report.counted_ms() != 0 && reported.counted_ms() == 0) continue;
    figures.items = reported.items();
    figures.bytes = reported.bytes();
    figures.counted_ms = reported.counted_ms();
  }
  for (const v1::SchemaProgress& progress : report.schemas()) {
    for (const uint64_t index : progress.backfilled()) {
      figures_[index][report.partition()].backfilled = 1;
    }
  }
}

void TableStatistics::ForgetUnlisted(const v1::ReplicaReport& report) {
  std::set<uint64_t> listed;
  for (const v1::Statistics& reported : report.statistics()) listed.insert(reported.id());
  for (auto& [id, by_partition] : figures_) {
    if (!listed.contains(id)) by_partition.erase(report.partition());
  }
}

int64_t TableStatistics::OldestReportMillis() const {
  if (oldest_report_ms_.has_value()) return *oldest_report_ms_;
  int64_t oldest_ms = INT64_MAX;
  for (const auto& [partition, reporter] : reporters_)
    oldest_ms = std::min(oldest_ms, reporter.counted_ms);
  return oldest_report_ms_.emplace(oldest_ms);
}

TableStatistics::Figures TableStatistics::Sum(uint64_t id, size_t partitions) const {
  Figures sum;
  const auto found = figures_.find(id);
  const size_t listed = found == figures_.end() ? 0 : found->second.size();
  if (std::max(listed, reporters_.size()) >= std::max<size_t>(partitions, 1))
    sum.counted_ms = OldestReportMillis();
  if (listed == 0) return sum;
  for (const auto& [partition, figures] : found->second) {
    sum.items += figures.items;
    sum.bytes += figures.bytes;
    if (!figures.is_current) sum.counted_ms = std::min(sum.counted_ms, figures.counted_ms);
    sum.backfilled += figures.backfilled;
  }
  return sum;
}

std::vector<v1::Statistics> TableStatistics::Describe(const v1::Table& table,
                                                      size_t partitions) const {
  std::vector<v1::Statistics> described;
  const auto add = [&](uint64_t id, bool is_backfilling) {
    const Figures sum = Sum(id, partitions);
    v1::Statistics& statistics = described.emplace_back();
    statistics.set_id(id);
    statistics.set_items(sum.items);
    statistics.set_bytes(sum.bytes);
    statistics.set_counted_ms(sum.counted_ms);
    if (is_backfilling && partitions > 0) {
      statistics.set_backfilled(sum.backfilled / static_cast<double>(partitions));
    }
  };
  add(table.id(), false);
  for (const v1::Index& index : table.schema().indexes()) {
    add(index.id(), index.state() == v1::INDEX_STATE_BACKFILLING);
  }
  return described;
}

void TableStatistics::Prune(const Metadata& metadata) {
  std::set<uint64_t> live;
  for (const auto& [id, record] : metadata.tables()) {
    live.insert(id);
    for (const v1::Index& index : record.table().schema().indexes()) live.insert(index.id());
  }
  std::erase_if(figures_, [&](const auto& each) { return !live.contains(each.first); });
  const auto has_split = [&](const auto& each) {
    return !metadata.partitions().contains(each.first);
  };
  for (auto& [id, by_partition] : figures_) std::erase_if(by_partition, has_split);
  std::erase_if(reporters_, has_split);
  oldest_report_ms_.reset();
}

}  // namespace ringleader::coordinator
