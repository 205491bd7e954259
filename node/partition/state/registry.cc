#include "node/partition/state/registry.h"

#include <utility>

#include "common/base/status.h"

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

absl::StatusOr<std::shared_ptr<const TableInfo>> Registry::Share(const TableRecord& record) const {
  if (auto known = FindTable(record.id); known != nullptr && known->record == record) return known;
  ASSIGN_OR_RETURN(TableInfo info, MakeTableInfo(record));
  return std::make_shared<const TableInfo>(std::move(info));
}

void Registry::TablesLoaded(replication::GroupId group, const AppliedTables& tables) {
  MutexLock lock(mutex_);
  if (const auto found = open_.find(group); found != open_.end()) found->second.tables = tables;
  for (const auto& [first, last] : tables.retired().ranges()) tables_.Retire(first, last);
  for (const auto& [id, table] : tables) tables_.Define(table);
}

void Registry::TableApplied(replication::GroupId group,
                            const std::shared_ptr<const TableInfo>& table) {
  MutexLock lock(mutex_);
  if (const auto found = open_.find(group); found != open_.end())
    found->second.tables.Define(table);
  tables_.Define(table);
}

void Registry::TableRetired(replication::GroupId group, uint64_t id) {
  MutexLock lock(mutex_);
  if (const auto found = open_.find(group); found != open_.end())
    found->second.tables.Retire(id, id);
  tables_.Retire(id, id);
}

Registry::TableIds Registry::TablesOf(replication::GroupId group,
                                      const std::set<uint64_t>& asked) const {
  TableIds tables;
  MutexLock lock(mutex_);
  const auto found = open_.find(group);
  if (found == open_.end()) return tables;
  const AppliedTables& all = found->second.tables;
  for (const uint64_t id : asked) {
    if (all.find(id) != all.end()) tables.live.push_back(id);
    if (all.retired().Contains(id)) tables.retired.push_back(id);
  }
  return tables;
}

std::shared_ptr<const TableInfo> Registry::DefinitionIn(replication::GroupId group,
                                                        uint64_t table) const {
  MutexLock lock(mutex_);
  const auto found = open_.find(group);
  if (found == open_.end()) return nullptr;
  return found->second.tables.Get(table);
}

std::shared_ptr<const TableInfo> Registry::FindTable(uint64_t id) const {
  MutexLock lock(mutex_);
  return tables_.Get(id);
}

std::shared_ptr<const TableInfo> Registry::FindTable(absl::string_view name) const {
  MutexLock lock(mutex_);
  for (const auto& [id, table] : tables_) {
    if (table->schema.name == name) return table;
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

void Registry::SetBoundary(replication::GroupId group, uint64_t index) {
  MutexLock lock(mutex_);
  const auto found = open_.find(group);
  if (found != open_.end()) found->second.boundary = index;
}

uint64_t Registry::BoundaryOf(replication::GroupId group) const {
  MutexLock lock(mutex_);
  const auto found = open_.find(group);
  return found == open_.end() ? 0 : found->second.boundary;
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
  std::set<uint64_t> ids;
  for (const auto& [id, table] : found->second.tables) ids.insert(id);
  return ids;
}

void Registry::SetUnopened(std::map<replication::GroupId, std::string> causes) {
  MutexLock lock(mutex_);
  unopened_ = std::move(causes);
}

std::string Registry::WhyUnopened(replication::GroupId group) const {
  MutexLock lock(mutex_);
  const auto found = unopened_.find(group);
  return found == unopened_.end() ? "" : found->second;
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
