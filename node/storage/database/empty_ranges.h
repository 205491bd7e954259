// EmptyRanges remembers key ranges that hold only deleted keys, so that iterators jump over them.
// A queue-like table would otherwise pay for all of its deletes in every read.
//
// Invariant: no live key is in a remembered range. Every put must therefore be reported. Each
// report begins a new **epoch**, and an iterator from an earlier one neither uses nor adds a range.
//
// Thread-safe.
#ifndef RINGLEADER_NODE_STORAGE_DATABASE_EMPTY_RANGES_H_
#define RINGLEADER_NODE_STORAGE_DATABASE_EMPTY_RANGES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "absl/strings/string_view.h"
#include "common/base/mutex.h"
#include "leveldb/write_batch.h"
#include "model/codec/key_codec.h"
#include "node/storage/database/write_buffer.h"

namespace ringleader {

class EmptyRanges {
 public:
  // A range is worth remembering if crossing it costs at least `cost_min`, in any unit.
  explicit EmptyRanges(int64_t cost_min) : cost_min_(cost_min) {}

  int64_t cost_min() const { return cost_min_; }
  uint64_t epoch() const;
  void BeginEpoch();
  void Written(const leveldb::WriteBatch& batch);
  void Written(WriteBuffer::Cursor writes);

  void Add(uint64_t epoch, model::KeyRange keys, int64_t cost);
  // Moves `boundary` across the range that a move from it would enter. Returns false if there is
  // none. A boundary lies just before the key that equals it.
  bool Skip(uint64_t epoch, std::string& boundary, bool is_forward) const;

 private:
  struct Range {
    std::string limit;
    int64_t cost = 0;
  };

  void Put(absl::string_view key) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void DropCheapest() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const int64_t cost_min_;
  mutable Mutex mutex_;
  std::map<std::string, Range, std::less<>> ranges_ ABSL_GUARDED_BY(mutex_);  // disjoint, by start
  uint64_t epoch_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_DATABASE_EMPTY_RANGES_H_
