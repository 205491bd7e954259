// RecentItems is a hash table of the items that were recently read from one database. A hit costs
// two or three cache misses, and a search of the memtables and the tables costs dozens.
//
// Each key has one slot, so a new item replaces the one that is there. Only reads add items, and a
// replica that serves none pays nothing.
//
// Invariant: a stored value is the database's. Every write must therefore be reported.
//
// Not thread-safe.
#ifndef RINGLEADER_NODE_STORAGE_RECENT_ITEMS_H_
#define RINGLEADER_NODE_STORAGE_RECENT_ITEMS_H_

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "leveldb/write_batch.h"

namespace ringleader {

class RecentItems {
 public:
  explicit RecentItems(size_t bytes_max) : bytes_max_(bytes_max) {}

  // The result is valid until the next change.
  std::optional<absl::string_view> Find(absl::string_view key) const;
  // May store the value, which the database has just returned.
  void Add(absl::string_view key, absl::string_view value);
  // Must be called for every batch that the database has accepted.
  void Written(const leveldb::WriteBatch& batch);
  void Clear();
  // Empties the table if its size changes.
  void Resize(size_t bytes_max) {
    if (std::exchange(bytes_max_, bytes_max) != bytes_max) Clear();
  }
  size_t bytes_max() const { return bytes_max_; }

  size_t bytes() const { return bytes_; }

 private:
  struct Slot {
    std::string bytes;  // the key and then the value; empty if the slot is free
    size_t key_bytes = 0;
  };

  size_t SlotOf(absl::string_view key) const;
  void Free(Slot& slot);

  size_t bytes_max_;
  std::vector<Slot> slots_;  // empty until the first Add
  size_t bytes_ = 0;         // of the slots and their strings
  size_t next_victim_ = 0;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_RECENT_ITEMS_H_
