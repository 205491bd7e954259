#include "coordinator/placement/schema_changes.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"

namespace ringleader::coordinator {
namespace {

std::set<uint64_t> BackfillingIndexesOf(const v1::Table& table) {
  std::set<uint64_t> ids;
  for (const v1::Index& index : table.schema().indexes()) {
    if (index.state() == v1::INDEX_STATE_BACKFILLING) ids.insert(index.id());
  }
  return ids;
}

// Nodes log the definition, and never read the settings.
v1::Table WithoutSettings(v1::Table table) {
  table.clear_settings();
  return table;
}

}  // namespace

struct SchemaChanges::Round {
  const Metadata& metadata;
  const PartitionLeaders& leaders;
  Decision& decision;
  Instant now;
  std::map<uint64_t, size_t> directive_bytes;    // by node
  std::map<uint64_t, size_t> shared_partitions;  // by node

  std::vector<std::pair<uint64_t, PartitionLeader>> partitions;

  // Lists the leaders once for all changing tables. An unknown one has node 0 and an empty report.
  const auto& Partitions() {
    if (!partitions.empty()) return partitions;
    const PartitionLeader unknown{0, &v1::ReplicaReport::default_instance()};
    for (const auto& [id, record] : metadata.partitions()) {
      const auto leader = leaders.find(id);
      partitions.emplace_back(id, leader == leaders.end() ? unknown : leader->second);
    }
    return partitions;
  }

  void Send(uint64_t partition, uint64_t node, const v1::Table& definition) {
    if (node == 0) return;
    v1::NodeOrders& orders = decision.orders[node];
    size_t& bytes = directive_bytes[node];
    size_t& shared = shared_partitions[node];
    if (!orders.schema().empty() && orders.schema().rbegin()->table().id() == definition.id()) {
      ++shared;
      return orders.mutable_schema()->rbegin()->add_more_partitions(partition);
    }
    if (shared >= kSharedPartitionsMax) return;
    if (orders.schema_size() >= kDirectivesMax || bytes >= kDirectiveBytesMax) return;
    bytes += definition.ByteSizeLong();
    v1::ApplySchema& directive = *orders.add_schema();
    directive.set_partition(partition);
    *directive.mutable_table() = definition;
  }
};

void SchemaChanges::Decide(const Metadata& metadata, const PartitionLeaders& leaders,
                           Decision& decision, const Instant& now) {
  Round round{.metadata = metadata, .leaders = leaders, .decision = decision, .now = now};
  const auto is_gone = [&](const auto& each) { return !metadata.tables().contains(each.first); };
  std::erase_if(confirmed_, is_gone);
  std::erase_if(paced_since_, is_gone);
  // Creations and deletions go first, so that long backfills cannot use up a node's message.
  for (const auto& [id, record] : metadata.tables()) {
    if (record.table().updating() && !record.table().restore().empty()) {
      DriveUpdate(record.table(), round);  // the fence of a restore
    } else if (record.table().state() != v1::TABLE_STATE_ACTIVE) {
      DriveCreationOrDeletion(record.table(), round);
    }
  }
  for (const auto& [id, record] : metadata.tables()) {
    if (record.table().state() == v1::TABLE_STATE_ACTIVE) DriveUpdate(record.table(), round);
  }
}

void SchemaChanges::DriveCreationOrDeletion(const v1::Table& table, Round& round) {
  const bool deleting = table.state() == v1::TABLE_STATE_DELETING;
  const v1::Table definition = WithoutSettings(table);
  bool everywhere = true;
  for (const auto& [partition, leader] : round.Partitions()) {
    const v1::ReplicaReport& report = *leader.report;
    const auto& done = deleting ? report.retired_tables() : report.applied_tables();
    if (absl::c_linear_search(done, table.id())) continue;
    everywhere = false;
    round.Send(partition, leader.node, definition);
  }
  if (!everywhere || !table.restore().empty()) return;  // the restore activates its table
  v1::Command& command = round.decision.commands.emplace_back();
  v1::EndTableStep& step =
      deleting ? *command.mutable_table_gone() : *command.mutable_table_active();
  step.set_table(table.id());
  step.set_schema_version(table.schema_version());
}

Duration SchemaChanges::PacedFor(const v1::Table& table, const Instant& now) {
  const auto is_paced = [](const v1::Index& index) {
    return index.paced() && index.state() == v1::INDEX_STATE_BACKFILLING;
  };
  if (std::ranges::any_of(table.schema().indexes(), is_paced))
    return WaiterElapsed(paced_since_.try_emplace(table.id(), now).first->second, now);
  paced_since_.erase(table.id());
  return Duration::max();
}

void SchemaChanges::DriveUpdate(const v1::Table& table, Round& round) {
  const Duration paced = PacedFor(table, round.now);
  const std::set<uint64_t> backfilling = BackfillingIndexesOf(table);
  if (!table.updating() && backfilling.empty()) {
    confirmed_.erase(table.id());
    return;
  }
  const v1::Table definition = WithoutSettings(table);
  bool applied_everywhere = true;
  std::set<uint64_t> backfilled_everywhere = backfilling;
  for (const auto& [partition, leader] : round.Partitions()) {
    Confirmed& confirmed = confirmed_[table.id()][partition];
    for (const v1::SchemaProgress& progress : leader.report->schemas()) {
      if (progress.table() != table.id()) continue;
      confirmed.schema_version = std::max(confirmed.schema_version, progress.schema_version());
      confirmed.backfilled.insert(progress.backfilled().begin(), progress.backfilled().end());
    }
    const bool applied = confirmed.schema_version >= table.schema_version();
    applied_everywhere = applied_everywhere && applied;
    std::erase_if(backfilled_everywhere,
                  [&](uint64_t index) { return !confirmed.backfilled.contains(index); });
    if (!applied || !absl::c_includes(confirmed.backfilled, backfilling)) {
      round.Send(partition, leader.node, definition);
    }
  }
  if (paced < kPacedUpdate) return;
  if (paced < kPacedBackfill) backfilled_everywhere.clear();
  if (!applied_everywhere || (!table.updating() && backfilled_everywhere.empty())) return;
  auto& finish = *round.decision.commands.emplace_back().mutable_finish_table_update();
  finish.set_table(table.id());
  finish.set_schema_version(table.schema_version());
  for (const uint64_t index : backfilled_everywhere) finish.add_backfilled(index);
}

}  // namespace ringleader::coordinator
