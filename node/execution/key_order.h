// KeyOrder keeps the records that list the keys of one replica's hashed buckets in order
// (node/prefixes.md). It fills them in for an older table, and after a split it deletes those of
// the other child.
//
// Invariants
//   1. While a table has a mark, each write of an item changes its record in the same batch. Marks
//      are stored in order with those batches, so this also holds after a crash.
//   2. Each item before the mark's unfilled key has a record.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_EXECUTION_KEY_ORDER_H_
#define RINGLEADER_NODE_EXECUTION_KEY_ORDER_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/functional/function_ref.h"
#include "node/storage/key_order_records.h"
#include "node/storage/store.h"

namespace ringleader {

class KeyOrder {
 public:
  explicit KeyOrder(Store& store) : store_(store) {}

  // Reads the marks of the tables that pass the test.
  absl::Status Load(absl::FunctionRef<bool(uint64_t table)> is_live);
  // Takes each put and delete, and adds the change of its record to `batch`.
  void Note(absl::string_view key, bool exists, leveldb::WriteBatch& batch) {
    if (!tables_.empty() && model::HasTail(key)) AddRecord(key, exists, batch);
  }
  // Forgets a retired table. The purger deletes its records.
  void Forget(uint64_t table) { tables_.erase(table); }

  // Starts to sort a table, unless that has begun. It sorts a small one at once. Errors here and
  // below are the store's.
  absl::Status Begin(uint64_t table);
  bool IsSorted(uint64_t table) const;
  bool has_work() const;
  // Fills in or sweeps up to `keys_max` keys, and stops after a key if `is_late`. Returns the work
  // done, in keys.
  absl::StatusOr<int> Step(int keys_max, absl::FunctionRef<bool()> is_late);

 private:
  struct Table {
    KeyOrderMark mark;
    std::string unswept = {};  // the record at which the sweep continues
  };

  void AddRecord(absl::string_view key, bool exists, leveldb::WriteBatch& batch);
  bool IsWritable() const { return store_.failure().ok() && !store_.damage().is_damaged(); }
  bool IsFinished(const Table& table) const;
  absl::StatusOr<int> Advance(uint64_t id, int keys_max, absl::FunctionRef<bool()> is_late);

  Store& store_;
  std::map<uint64_t, Table> tables_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_EXECUTION_KEY_ORDER_H_
