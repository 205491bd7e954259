// WriteBuffer is a memtable: the writes of one database since its last flush, ordered by key.
//
// A write is only appended. The appended writes are sorted and enter a B-tree when a read needs
// them, or when there are many, so a follower inserts them in the order of their keys. The tree has
// one entry for each key, which points to its newest version. Only a cursor from before a write
// looks at the older versions, so overwrites slow no later read.
//
// Thread-safe. Nothing is freed before the buffer is.
#ifndef RINGLEADER_NODE_STORAGE_DATABASE_WRITE_BUFFER_H_
#define RINGLEADER_NODE_STORAGE_DATABASE_WRITE_BUFFER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/strings/string_view.h"
#include "common/base/mutex.h"
#include "leveldb/write_batch.h"
#include "node/storage/database/head_filter.h"

namespace ringleader {

class WriteBuffer {
 public:
  // A put or a delete. Its key and its value follow it in memory.
  struct Version {
    const Version* older = nullptr;  // is set under the buffer's lock
    uint32_t sequence = 0;
    uint32_t key_bytes = 0;
    uint32_t value_bytes = 0;
    bool is_deletion = false;

    absl::string_view key() const { return {reinterpret_cast<const char*>(this + 1), key_bytes}; }
    absl::string_view value() const { return {key().data() + key_bytes, value_bytes}; }
  };
  class Cursor;

  // Adds the batch atomically, and returns the memory that it takes.
  uint64_t Add(const leveldb::WriteBatch& batch);
  // Returns the newest version of `key`, or null.
  const Version* Find(absl::string_view key);

 private:
  // The first 16 bytes of a key hold its table and its token, which decide most comparisons.
  struct Head {
    explicit Head(absl::string_view key);

    uint64_t high = 0;
    uint64_t low = 0;
  };
  struct Entry : Head {
    absl::string_view key() const { return newest->key(); }

    mutable Version* newest = nullptr;
  };
  struct Sought : Head {
    absl::string_view key() const { return whole; }

    absl::string_view whole;
  };
  struct Order {
    using is_transparent = void;

    bool operator()(const auto& left, const auto& right) const {
      if (left.high != right.high) return left.high < right.high;
      return left.low != right.low ? left.low < right.low : left.key() < right.key();
    }
  };
  using Tree = absl::btree_set<Entry, Order>;

  char* Allocate(size_t bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Append(absl::string_view key, absl::string_view value, bool is_deletion)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void InsertAppended() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Tree::const_iterator LowerBound(absl::string_view key) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Mutex mutex_;
  Tree tree_ ABSL_GUARDED_BY(mutex_);
  HeadFilter filter_ ABSL_GUARDED_BY(mutex_) = HeadFilter(0);  // of the tree's keys
  std::vector<Entry> appended_ ABSL_GUARDED_BY(mutex_);
  uint32_t sequence_ ABSL_GUARDED_BY(mutex_) = 0;  // of the newest version
  std::vector<std::unique_ptr<char[]>> blocks_ ABSL_GUARDED_BY(mutex_);
  char* free_ ABSL_GUARDED_BY(mutex_) = nullptr;
  size_t free_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t block_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

// A Cursor visits one version of each key, as the buffer was when the cursor was made. It keeps the
// buffer alive. Not thread-safe.
class WriteBuffer::Cursor {
 public:
  explicit Cursor(std::shared_ptr<WriteBuffer> buffer);

  // Returns null beyond either end.
  const Version* version() const { return version_; }
  // Moves forward to the first key from `boundary` on, or backward to the last key before it.
  void Seek(absl::string_view boundary, bool is_forward);
  void SeekToLast();
  // Moves to the neighbouring key. The cursor must be at a key.
  void Step(bool is_forward);

 private:
  // Like Seek, for the boundary before `place`.
  void MoveFrom(Tree::const_iterator place, bool is_forward)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(buffer_->mutex_);

  std::shared_ptr<WriteBuffer> buffer_;
  uint32_t sequence_ = 0;
  const Version* version_ = nullptr;
  Tree::const_iterator place_;
  size_t tree_size_ = 0;  // when `place_` was set, because a new key invalidates it
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_DATABASE_WRITE_BUFFER_H_
