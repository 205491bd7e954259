#include "node/partition/state/tables/stored_tables.h"

#include <optional>
#include <set>
#include <vector>

#include "absl/algorithm/container.h"
#include "common/base/status.h"
#include "common/probes/rare_branches.h"
#include "node/storage/key_numbers.h"
#include "node/storage/leveldb_slice.h"

namespace ringleader {
namespace {

// Returns the ids that have keys, or nothing if the store cannot tell. Each id takes one seek.
std::optional<std::set<uint64_t>> IdsWithKeys(Store& store) {
  static constexpr char kSpace = static_cast<char>(model::KeySpace::kItem);
  const auto iterator = store.NewIterator(false, model::PartitionKeyRange({&kSpace, 1}));
  std::set<uint64_t> ids;
  for (uint64_t id = 0;; ++id) {
    iterator->Seek(NumberedKey(kSpace, id));
    if (!iterator->status().ok()) return std::nullopt;
    if (!iterator->Valid()) return ids;
    id = KeyNumberAt(ViewOf(iterator->key()), 1);
    if (!ids.insert(id).second) return std::nullopt;
  }
}

}  // namespace

absl::Status StoredTables::Load(Store& store) {
  if (const auto bytes = store.Get(RetiredIds::Key()); !absl::IsNotFound(bytes.status())) {
    RETURN_IF_ERROR(bytes.status());
    ASSIGN_OR_RETURN(const RetiredIds retired, RetiredIds::Decode(*bytes));
    for (const auto& [first, last] : retired.ranges()) tables_.Retire(first, last);
    is_folded_ = true;
  }
  const model::KeyRange keys = model::PartitionKeyRange(TableKeyPrefix());
  const auto iterator = store.NewIterator(false, keys);
  for (iterator->Seek(keys.start); iterator->Valid() && keys.Contains(ViewOf(iterator->key()));
       iterator->Next()) {
    ASSIGN_OR_RETURN(const TableRecord record, DecodeTable(ViewOf(iterator->value())));
    if (record.phase == TablePhase::kRetired) {
      tables_.Retire(record.id, record.id);
      continue;
    }
    const auto table = registry_.Share(record);
    if (!table.ok()) return absl::DataLossError(table.status().message());
    tables_.Define(*table);
  }
  RETURN_IF_ERROR(store.CheckIterator(*iterator));
  LoadUses(store);
  return absl::OkStatus();
}

void StoredTables::LoadUses(Store& store) {
  const std::optional<std::set<uint64_t>> used = IdsWithKeys(store);
  for (const auto& [owner, table] : tables_) {
    for (const uint64_t id : KeyIdsOf(*table)) {
      if (!used.has_value() || used->contains(id))
        uses_[id] = {owner, store.state().applied.last.index};
    }
  }
}

uint64_t StoredTables::OwnerOf(uint64_t id) const {
  if (tables_.find(id) != tables_.end()) return id;
  if (tables_.retired().Contains(id)) return 0;
  for (const auto& [owner, table] : tables_) {
    if (absl::c_linear_search(KeyIdsOf(*table), id)) return owner;
  }
  return 0;
}

void StoredTables::NoteWrite(absl::string_view key, replication::Index index) {
  if (!IsItemKey(key)) return;
  const uint64_t id = model::TableInKey(key);
  if (const auto use = uses_.find(id); use != uses_.end()) {
    use->second.written = index;
  } else if (const uint64_t owner = OwnerOf(id); owner != 0) {
    uses_[id] = {owner, index};
  }
}

absl::Status StoredTables::Apply(const TableRecord& record, leveldb::WriteBatch& batch) {
  if (!tables_.IsNew(record)) return absl::OkStatus();
  ++revision_;
  const std::shared_ptr<const TableInfo> before = tables_.Get(record.id);
  if (record.phase == TablePhase::kRetired) {
    Retire(record, batch);
    if (before != nullptr) RetireDropped(*before, TableInfo(), batch);
  } else {
    ASSIGN_OR_RETURN(const std::shared_ptr<const TableInfo> table, registry_.Share(record));
    batch.Put(TableKey(record.id), EncodeTable(record));
    tables_.Define(table);
    registry_.TableApplied(group_, table);
    if (before == nullptr) return absl::OkStatus();
    RetireDropped(*before, *table, batch);
  }
  if (is_folded_) batch.Put(RetiredIds::Key(), tables_.retired().Encode());
  return absl::OkStatus();
}

void StoredTables::Retire(const TableRecord& record, leveldb::WriteBatch& batch) {
  uses_.erase(record.id);
  if (!tables_.IsNew(record)) return;
  if (!is_folded_) {
    batch.Put(TableKey(record.id), EncodeTable(record));
  } else if (tables_.find(record.id) != tables_.end()) {
    batch.Delete(TableKey(record.id));
  }
  tables_.Retire(record.id, record.id);
  registry_.TableRetired(group_, record.id);
  on_retired_(record.id);
}

// The id of a stream is retired so that it leaves no gap between the ranges. Its records stay.
void StoredTables::RetireDropped(const TableInfo& before, const TableInfo& after,
                                 leveldb::WriteBatch& batch) {
  const auto ids_of = [this](const TableInfo& table) {
    std::vector<uint64_t> ids = KeyIdsOf(table);
    if (is_folded_) ids.insert(ids.end(), {table.schema.stream.id, table.schema.archive.id});
    return ids;
  };
  const std::vector<uint64_t> kept = ids_of(after);
  for (const uint64_t id : ids_of(before)) {
    if (id != 0 && !absl::c_linear_search(kept, id))
      Retire({.id = id, .phase = TablePhase::kRetired}, batch);
  }
}

void StoredTables::Fold(leveldb::WriteBatch& batch) {
  if (std::exchange(is_folded_, true)) return;
  RARE_BRANCH("tables: the records of retired ids are folded");
  for (const auto& [first, last] : tables_.retired().ranges()) {
    for (uint64_t id = last; id >= first; --id) batch.Delete(TableKey(id));
  }
  batch.Put(RetiredIds::Key(), tables_.retired().Encode());
}

}  // namespace ringleader
