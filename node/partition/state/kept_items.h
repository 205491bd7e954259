// KeptItems lists a replica's kept keys (model/kept_key.h), with the time at which it applied each
// one's last write. Each has a mark in the store, so that the list is complete at once after a
// restart, a snapshot or a split. The leader's pass over each table adds the keys without a mark,
// such as those of an import or of release 0.12.
//
// A mark is only a hint, and replicas do not compare it. Its format may not change:
//
//   key                                  value
//   1f 3 (8, BE) and the item's key      the term in milliseconds, as a varint
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_STATE_KEPT_ITEMS_H_
#define RINGLEADER_NODE_PARTITION_STATE_KEPT_ITEMS_H_

#include <map>
#include <string>

#include "common/env/clock.h"
#include "model/item.h"
#include "node/index/delivery.h"
#include "node/storage/store.h"

namespace ringleader {

class KeptItems {
 public:
  struct Kept {
    Instant noted;
    Duration term{0};
  };
  using ByKey = std::map<std::string, Kept, std::less<>>;

  explicit KeptItems(const Clock& clock) : clock_(clock) {}

  // Returns whether the items of a table can be kept keys.
  static bool CountsIn(const TableInfo& table);

  static std::string MarkOf(absl::string_view key);

  // Reads the marks, and deletes those of dropped tables and of a split's other child.
  absl::Status Load(Store& store, const AppliedTables& tables);
  // Take the key and the encoded item of a put, and the key of a delete. They add to `batch`.
  void NotePut(absl::string_view key, absl::string_view item, const AppliedTables& tables,
               leveldb::WriteBatch& batch);
  void Forget(absl::string_view key, leveldb::WriteBatch& batch);
  // Adds a stored item if it is kept and not listed.
  void NoteStored(absl::string_view key, const model::Item& item);

  ByKey& by_key() { return kept_; }

 private:
  const Clock& clock_;
  ByKey kept_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_KEPT_ITEMS_H_
