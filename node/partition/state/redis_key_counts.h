// RedisKeyCounts counts the Redis keys in the tables of one replica, for DBSIZE. A table gets its
// counter at the first question, because keeping it current costs a lookup for each write. Counters
// are only in memory, so splits, snapshots and older data need no care.
//
// Invariant: a counter equals the number of keys that the store has in its counted range.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_STATE_REDIS_KEY_COUNTS_H_
#define RINGLEADER_NODE_PARTITION_STATE_REDIS_KEY_COUNTS_H_

#include <cstdint>
#include <map>
#include <optional>

#include "model/codec/key_codec.h"
#include "node/storage/store.h"

namespace ringleader {

class RedisKeyCounts {
 public:
  // `store` must outlive the object.
  explicit RedisKeyCounts(Store& store) : store_(store) {}

  // Extends the counted range by about `step_bytes`, and returns the count if it covers the table.
  // An error is the store's.
  absl::StatusOr<std::optional<uint64_t>> Count(uint64_t table, uint64_t step_bytes);
  // Must precede the write of every applied batch. Clear must follow if that write fails.
  void Follow(const leveldb::WriteBatch& batch);
  void Clear() { counters_.clear(); }
  void Forget(uint64_t table) { counters_.erase(table); }

 private:
  struct Counter {
    model::KeyRange counted;
    uint64_t keys = 0;
  };
  using Counters = std::map<uint64_t, Counter>;  // by table
  class Changes;

  Store& store_;
  Counters counters_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_REDIS_KEY_COUNTS_H_
