#include "node/membership/demand_meter.h"

#include <map>
#include <utility>

#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "client/serving/activity/activity.h"
#include "model/large_items.h"

namespace ringleader {
namespace {

// Returns the subject under which gateways count the table's requests.
data::v1::Subject SubjectOfTable(uint64_t id, const Registry& registry) {
  data::v1::Subject subject;
  const auto table = registry.FindTable(id);
  if (table == nullptr) return subject;
  absl::string_view name = table->schema.name;
  if (!absl::ConsumePrefix(&name, model::kReservedTablePrefix)) subject.set_table_id(id);
  subject.set_table(absl::StrReplaceAll(name, {{"redis:", "redis/"}}));
  return subject;
}

}  // namespace

void DemandMeter::Maintain(const Instant& now, TableQueues& queues, CapacityLimits& capacity) {
  const double seconds = std::chrono::duration<double>(HolderElapsed(measured_, now)).count();
  if (seconds < 1) return;
  measured_ = now;
  std::map<uint64_t, coordinator::v1::TableDemand> by_id;
  const TableQueues::Load load = queues.TakeLoad();
  for (const auto& [id, counts] : load.tables) {
    const data::v1::Subject subject = SubjectOfTable(id, registry_);
    activity_.Count(subject, {.busy_us = client::TimingMicros(counts.time)});
    if (id == load.overloaded_by) activity_.NoteOverload(subject.table());
    if (counts.reads + counts.writes + counts.throttled == 0) continue;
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
