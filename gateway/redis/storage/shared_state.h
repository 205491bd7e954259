// The little state that the threads of one Redis gateway share. Thread-safe.
#ifndef RINGLEADER_GATEWAY_REDIS_STORAGE_SHARED_STATE_H_
#define RINGLEADER_GATEWAY_REDIS_STORAGE_SHARED_STATE_H_

#include <array>
#include <atomic>
#include <cstdint>

#include "gateway/redis/commands/keyspace.h"
#include "gateway/redis/storage/time_bounds.h"

namespace ringleader::redis {

// LargeKeys remembers the keys whose collections were large when this gateway last read or wrote
// them. It only chooses threads, so it may forget a key or confuse two.
class LargeKeys {
 public:
  // Decoding a collection of this size takes about a millisecond.
  static constexpr size_t kBytesMin = 128 << 10;

  // `bytes` is the size of the slot's item.
  void Note(const Key& key, const Slot& slot, size_t bytes);
  bool Has(const Key& key) const;

 private:
  std::array<std::atomic<uint32_t>, 4096> hashes_{};
};

struct DatabaseSize {
  std::atomic<uint64_t> bytes{0};      // as the nodes last measured it
  std::atomic<uint64_t> bytes_max{0};  // 0: no limit
};

struct SharedState {
  // All threads use one estimate, so that a client never sees the time to live of a key grow.
  TimeBounds time;
  LargeKeys large_keys = {};
  std::array<DatabaseSize, kDatabases + 1> sizes = {};  // the last is that of the scripts
};

// Returns the hash by which a key's cache and thread are chosen. It is the same in every run.
uint32_t HashOf(const Key& key);

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_STORAGE_SHARED_STATE_H_
