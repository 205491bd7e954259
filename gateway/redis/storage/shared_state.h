// The little state that the threads of one Redis gateway share. Thread-safe.
#ifndef RINGLEADER_GATEWAY_REDIS_STORAGE_SHARED_STATE_H_
#define RINGLEADER_GATEWAY_REDIS_STORAGE_SHARED_STATE_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>

#include "gateway/redis/storage/recency.h"
#include "gateway/redis/storage/room.h"
#include "gateway/redis/storage/time_bounds.h"
#include "redis/commands/keyspace.h"

namespace ringleader::redis {

// LargeKeys remembers the keys whose collections were large or had pages when this gateway last
// read or wrote them. It only chooses threads, so it may forget a key or confuse two.
class LargeKeys {
 public:
  // Decoding a collection of this size takes about a millisecond.
  static constexpr size_t kBytesMin = 128 << 10;

  // `bytes` is the size of the slot's item.
  void Note(const Key& key, const Slot& slot, size_t bytes);
  bool Has(const Key& key) const;
  // Returns whether even a command on one element takes long, because the collection has no pages.
  bool HasFlat(const Key& key) const;

 private:
  // A place has the hash, and above it a bit that is set if the collection has pages.
  std::array<std::atomic<uint64_t>, 4096> hashes_{};
};

enum class EvictionPolicy : uint8_t {
  kDefault,  // none was chosen: a limit of the table acts as kVolatileLru
  kNone,
  kVolatileLru,
  kAllKeysLru,
  kVolatileLfu,
  kAllKeysLfu,
  kVolatileRandom,
  kAllKeysRandom,
  kVolatileTtl,
};

inline bool EvictsAllKeys(EvictionPolicy policy) {
  return policy == EvictionPolicy::kAllKeysLru || policy == EvictionPolicy::kAllKeysLfu ||
         policy == EvictionPolicy::kAllKeysRandom;
}

inline bool EvictsByUse(EvictionPolicy policy) {
  return policy >= EvictionPolicy::kVolatileLru && policy <= EvictionPolicy::kAllKeysLfu;
}

struct DatabaseState {
  std::atomic<bool> exists{false};     // it has a table
  std::atomic<uint64_t> bytes{0};      // as the nodes' last passes measured it
  std::atomic<uint64_t> bytes_max{0};  // the table's limit; 0: none
  std::atomic<EvictionPolicy> policy{EvictionPolicy::kDefault};
  std::atomic<uint64_t> policy_bytes_max{0};  // the limit under any other policy than the default
  Room room;

  uint64_t limit() const {
    return policy == EvictionPolicy::kDefault ? bytes_max : policy_bytes_max;
  }
  EvictionPolicy policy_in_effect() const {
    const EvictionPolicy chosen = policy;
    if (chosen != EvictionPolicy::kDefault) return chosen;
    return bytes_max == 0 ? EvictionPolicy::kNone : EvictionPolicy::kVolatileLru;
  }
  bool evicts_by_use() const { return EvictsByUse(policy_in_effect()); }
};

struct SharedState {
  // All threads use one estimate, so that a client never sees the time to live of a key grow.
  TimeBounds time;
  uint64_t origin = 0;  // random; the names of its messages and the ids of its clients use it
  LargeKeys large_keys = {};
  PageCache pages = PageCache();
  Recency recency = {};
  std::array<DatabaseState, kMessageDatabase + 1> databases = {};
  std::atomic<uint32_t> events{0};           // notify-keyspace-events
  std::atomic<uint64_t> evicted_keys{0};     // by all gateways, as the settings last showed it
  std::atomic<uint64_t> written_pages{0};    // by commits with several; they pay for the sweeper
  std::atomic<uint64_t> message_batches{0};  // numbers them
  std::atomic<int64_t> message_time_ms{0};
  std::atomic<uint64_t> hub_number{0};  // whose digits name this gateway's inbox
  std::atomic<bool> has_large_transaction{false};

  // Returns `now_ms`, or the previous result if the clock has gone back.
  int64_t NextMessageTime(int64_t now_ms);
  void NoteUse(const Key& key);
  std::string HubName() const;
};

// Returns the hash by which a key's cache and thread are chosen. It is the same in every run.
uint32_t HashOf(const Key& key);

// Returns a hash of a value as it was read, and of its expiry. It needs no page, because a root has
// the stamps of its pages.
uint64_t DigestOf(const Slot& slot);

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_STORAGE_SHARED_STATE_H_
