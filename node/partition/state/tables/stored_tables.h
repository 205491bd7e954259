// StoredTables keeps the records of one replica's tables, and tracks which of them have keys.
//
// A retired id first has a table record of its own, which older builds can read. The log entry that
// folds them replaces all such records with one RetiredIds record, which also takes every later id.
// Indexes, stamps and streams take their ids from the tables' counter, and are retired alike.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_STATE_TABLES_STORED_TABLES_H_
#define RINGLEADER_NODE_PARTITION_STATE_TABLES_STORED_TABLES_H_

#include <cstdint>
#include <functional>
#include <utility>

#include "absl/container/btree_map.h"
#include "node/execution/applied_tables.h"
#include "node/partition/state/registry.h"
#include "node/storage/store.h"

namespace ringleader {

class StoredTables {
 public:
  struct Use {
    uint64_t table = 0;              // that owns the id
    replication::Index written = 0;  // no later entry has changed its keys
  };
  using Uses = absl::btree_map<uint64_t, Use>;

  // `on_retired` gets each id that Apply retires.
  StoredTables(Registry& registry, replication::GroupId group,
               std::function<void(uint64_t id)> on_retired)
      : registry_(registry), group_(group), on_retired_(std::move(on_retired)) {}

  absl::Status Load(Store& store);
  // These two apply an effect, and add its records to `batch`.
  absl::Status Apply(const TableRecord& record, leveldb::WriteBatch& batch);
  void Fold(leveldb::WriteBatch& batch);
  // Records that the entry at `index` puts or deletes `key`.
  void NoteWrite(absl::string_view key, replication::Index index);

  const AppliedTables& applied() const { return tables_; }
  // Rises whenever applied() changes.
  uint64_t revision() const { return revision_; }
  // Returns the live tables, indexes and stamps that may have keys in the store, by id.
  const Uses& uses() const { return uses_; }
  bool needs_folding() const { return !is_folded_ && !tables_.retired().ranges().empty(); }

 private:
  void LoadUses(Store& store);
  // Returns the live table that has keys under `id`, or 0.
  uint64_t OwnerOf(uint64_t id) const;
  void Retire(const TableRecord& record, leveldb::WriteBatch& batch);
  void RetireDropped(const TableInfo& before, const TableInfo& after, leveldb::WriteBatch& batch);

  Registry& registry_;
  const replication::GroupId group_;
  const std::function<void(uint64_t)> on_retired_;
  AppliedTables tables_;
  uint64_t revision_ = 1;
  bool is_folded_ = false;
  Uses uses_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_TABLES_STORED_TABLES_H_
