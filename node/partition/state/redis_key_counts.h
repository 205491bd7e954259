// RedisKeyCounts counts the Redis keys and their bytes in the tables of one replica. A table gets
// its counter at the first question, because keeping it current costs a lookup for each write.
// Counters are only in memory, so splits, snapshots and older data need no care.
//
// Invariant: a counter equals the sum over the keys that the store has in its counted range.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_STATE_REDIS_KEY_COUNTS_H_
#define RINGLEADER_NODE_PARTITION_STATE_REDIS_KEY_COUNTS_H_

#include <cstdint>
#include <map>
#include <optional>

#include "model/codec/key_codec.h"
#include "node/partition/state/key_tally.h"
#include "node/storage/store.h"

namespace ringleader {

class RedisKeyCounts {
 public:
  // The keys of a table that were deleted or replaced after their expiry.
  struct Expired {
    int64_t since_us = 0;
    uint64_t keys = 0;
  };

  // `store` must outlive the object.
  explicit RedisKeyCounts(Store& store) : store_(store) {}

  // Extends the counted range by about `step_bytes`, and returns null until it covers the table.
  // An error is the store's.
  absl::StatusOr<const KeyTally*> Count(uint64_t table, uint64_t step_bytes);
  // Returns the keys that Count has not read yet.
  model::KeyRange Uncounted(uint64_t table) const;
  // Must precede the write of every applied batch. Clear must follow if that write fails.
  void Follow(const leveldb::WriteBatch& batch, int64_t time_us);
  // Counts keys that the expiry pass has deleted, unless Follow does.
  void NoteExpired(uint64_t table, uint64_t keys);
  Expired& ExpiredOf(uint64_t table);
  void Clear() { counters_.clear(); }
  void Forget(uint64_t table) {
    counters_.erase(table);
    expired_.erase(table);
  }

 private:
  struct Counter {
    model::KeyRange counted;
    KeyTally tally;
  };
  using Counters = std::map<uint64_t, Counter>;  // by table
  class Changes;

  Store& store_;
  Counters counters_;
  std::map<uint64_t, Expired> expired_;  // by table
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_REDIS_KEY_COUNTS_H_
