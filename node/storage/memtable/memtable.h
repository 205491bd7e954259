// Memtable holds the recent writes of one LevelDB database, in place of LevelDB's skip list
// (memtable_overrides.cc). An insertion into that list misses the processor's cache dozens of
// times. Here a write is only appended. The appended writes are sorted and enter a B-tree when a
// read needs them, or when there are many, so a follower inserts them in the order of their keys.
// The tree has one entry for each key, whose versions form a list, so overwrites keep it small.
//
// Keys are LevelDB's **internal keys**: the user's key, and then a tag of eight bytes with the
// sequence number and the type. They are ordered bytewise by the former, and then newest first.
//
// Thread-safe. Iterators stay valid during writes, and may see them.
#ifndef RINGLEADER_NODE_STORAGE_MEMTABLE_MEMTABLE_H_
#define RINGLEADER_NODE_STORAGE_MEMTABLE_MEMTABLE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/container/btree_set.h"
#include "common/base/mutex.h"
#include "leveldb/iterator.h"

namespace ringleader {

class Memtable {
 public:
  struct Version {
    uint64_t tag = 0;
    std::string_view value;  // valid for as long as the table
  };

  // The tags of one key must grow.
  void Add(std::string_view user_key, uint64_t tag, std::string_view value);
  // Returns the first version of the user's key whose tag is not above that of `internal_key`.
  std::optional<Version> Find(std::string_view internal_key);
  // The iterator has all earlier writes. The table must outlive it.
  std::unique_ptr<leveldb::Iterator> NewIterator();
  // Makes an iterator of NewIterator move forward to the next key instead of the next version.
  static void SkipOlderVersions(leveldb::Iterator& iterator);
  size_t memory_bytes() const;

 private:
  class Cursor;
  struct Record;

  // The first 16 bytes of a key hold its table and its token, which decide most comparisons.
  struct Entry {
    uint64_t high = 0;
    uint64_t low = 0;
    mutable Record* record = nullptr;  // in the tree, the key's newest version

    // Compares only the user's keys.
    bool operator<(const Entry& other) const;
  };
  using Tree = absl::btree_set<Entry>;

  char* Allocate(size_t bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void InsertAppended() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Tree::const_iterator LowerBound(std::string_view user_key) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  static Entry EntryOf(Record* record);

  mutable Mutex mutex_;
  Tree tree_ ABSL_GUARDED_BY(mutex_);
  std::vector<Entry> appended_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::unique_ptr<char[]>> blocks_ ABSL_GUARDED_BY(mutex_);
  char* free_ ABSL_GUARDED_BY(mutex_) = nullptr;
  size_t free_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t block_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  std::vector<char> sought_ ABSL_GUARDED_BY(mutex_);  // the record of the latest search
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_MEMTABLE_MEMTABLE_H_
