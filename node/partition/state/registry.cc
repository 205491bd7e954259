#include "node/partition/state/registry.h"

#include <utility>

namespace ringleader {

void Registry::Opened(replication::GroupId group, Partition* partition,
                      const std::optional<model::TokenRange>& range) {
  MutexLock lock(mutex_);
  open_[group] = {partition, range, {}, {}, {}};
}

void Registry::Closed(replication::GroupId group, const Partition* partition) {
  MutexLock lock(mutex_);
  const auto found = open_.find(group);
  if (found != open_.end() && found->second.partition == partition) open_.erase(found);
}

Partition* Registry::Open(replication::GroupId group) const {
  MutexLock lock(mutex_);
  const auto found = open_.find(group);
  return found == open_.end() ? nullptr : found->second.partition;
}

replication::GroupId Registry::FindByToken(model::Token token) const {
  MutexLock lock(mutex_);
  // A child has a higher id than its parent, which may not have applied its seal yet.
  for (auto open = open_.rbegin(); open != open_.rend(); ++open) {
    const std::optional<model::TokenRange>& range = open->second.range;
    if (range.has_value() && range->Contains(token)) return open->first;
  }
  return 0;
}

void Registry::TableApplied(replication::GroupId group, std::shared_ptr<const TableInfo> table) {
  MutexLock lock(mutex_);
  const bool retired = table->record.phase == TablePhase::kRetired;
  if (const auto found = open_.find(group); found != open_.end()) {
    AppliedTables& tables = found->second.tables;
    (retired ? tables.retired : tables.live).insert(table->record.id);
    found->second.definitions[table->record.id] = table;
    if (retired) {
      tables.live.erase(table->record.id);
      found->second.definitions.erase(table->record.id);
    }
  }
  std::shared_ptr<const TableInfo>& known = tables_[table->record.id];
  if (known != nullptr) {
    if (known->record.phase == TablePhase::kRetired) return;
    if (table->record.phase == TablePhase::kLive &&
        table->record.schema_version <= known->record.schema_version) {
      return;
    }
  }
  known = std::move(table);
}

Registry::AppliedTables Registry::TablesOf(replication::GroupId group,
                                           const std::set<uint64_t>& asked) const {
  AppliedTables tables;
  MutexLock lock(mutex_);
  const auto found = open_.find(group);
  if (found == open_.end()) return tables;
  const AppliedTables& all = found->second.tables;
  for (const uint64_t id : asked) {
    if (all.live.contains(id)) tables.live.insert(id);
    if (all.retired.contains(id)) tables.retired.insert(id);
  }
  return tables;
}

std::shared_ptr<const TableInfo> Registry::DefinitionIn(replication::GroupId group,
                                                        uint64_t table) const {
  MutexLock lock(mutex_);
  const auto found = open_.find(group);
  if (found == open_.end()) return nullptr;
  const auto definition = found->second.definitions.find(table);
  return definition == found->second.definitions.end() ? nullptr : definition->second;
}

std::shared_ptr<const TableInfo> Registry::FindTable(uint64_t id) const {
  MutexLock lock(mutex_);
  const auto found = tables_.find(id);
  if (found == tables_.end() || found->second->record.phase == TablePhase::kRetired) return nullptr;
  return found->second;
}

std::shared_ptr<const TableInfo> Registry::FindTable(absl::string_view name) const {
  MutexLock lock(mutex_);
  for (const auto& [id, table] : tables_) {
    if (table->record.phase == TablePhase::kLive && table->schema.name == name) return table;
  }
  return nullptr;
}

void Registry::Hashed(replication::GroupId group, const RangeHash& hash) {
  MutexLock lock(mutex_);
  const auto found = open_.find(group);
  if (found == open_.end()) return;
  std::deque<RangeHash>& hashes = found->second.hashes;
  hashes.push_back(hash);
  if (hashes.size() > kHashesKept) hashes.pop_front();
}

std::deque<Registry::RangeHash> Registry::HashesOf(replication::GroupId group) const {
  MutexLock lock(mutex_);
  const auto found = open_.find(group);
  return found == open_.end() ? std::deque<RangeHash>() : found->second.hashes;
}

void Registry::SetUsage(replication::GroupId group, const Usage& usage) {
  MutexLock lock(mutex_);
  const auto found = open_.find(group);
  if (found != open_.end()) found->second.usage = usage;
}

Registry::Usage Registry::UsageOf(replication::GroupId group) const {
  MutexLock lock(mutex_);
  const auto found = open_.find(group);
  return found == open_.end() ? Usage() : found->second.usage;
}

void Registry::Sealed(replication::GroupId group, const Seal& seal) {
  MutexLock lock(mutex_);
  const auto found = open_.find(group);
  if (found == open_.end()) return;
  found->second.seal = seal;
  found->second.range.reset();
}

std::optional<Seal> Registry::SealOf(replication::GroupId group) const {
  MutexLock lock(mutex_);
  const auto found = open_.find(group);
  return found == open_.end() ? std::nullopt : found->second.seal;
}

void Registry::SetDamage(replication::GroupId group, const Damage& damage) {
  MutexLock lock(mutex_);
  const auto found = open_.find(group);
  if (found != open_.end()) found->second.damage = damage;
}

Registry::Damage Registry::DamageOf(replication::GroupId group) const {
  MutexLock lock(mutex_);
  const auto found = open_.find(group);
  return found == open_.end() ? Damage() : found->second.damage;
}

std::optional<std::set<uint64_t>> Registry::LiveTablesOf(replication::GroupId group) const {
  MutexLock lock(mutex_);
  const auto found = open_.find(group);
  if (found == open_.end() || found->second.usage.file_bytes == 0) return std::nullopt;
  return found->second.tables.live;
}

void Registry::SetDiscardedStreams(std::set<uint64_t> streams) {
  MutexLock lock(mutex_);
  discarded_streams_ = std::move(streams);
}

bool Registry::IsDiscarded(uint64_t stream) const {
  MutexLock lock(mutex_);
  return discarded_streams_.contains(stream);
}

void Registry::SetAddress(replication::NodeId node, absl::string_view address) {
  MutexLock lock(mutex_);
  addresses_[node] = std::string(address);
}

std::string Registry::Address(replication::NodeId node) const {
  MutexLock lock(mutex_);
  const auto found = addresses_.find(node);
  return found == addresses_.end() ? std::string() : found->second;
}

}  // namespace ringleader
