// Recency remembers when and how often keys were used, by their hashes, for eviction. It may forget
// a key, which then counts as unused, or confuse two. Thread-safe.
#ifndef RINGLEADER_GATEWAY_REDIS_STORAGE_RECENCY_H_
#define RINGLEADER_GATEWAY_REDIS_STORAGE_RECENCY_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "common/base/mutex.h"

namespace ringleader::redis {

class Recency {
 public:
  struct Uses {
    int64_t last_ms = 0;
    // The number of ticks with a use. It halves every two minutes.
    uint32_t frequency = 0;
  };

  // Sets the time of the following uses. The first call allocates the table; until then, uses are
  // ignored. Only one thread calls it.
  void Advance(int64_t now_ms);
  void Use(uint32_t hash);
  // Takes a use at another gateway.
  void Merge(uint32_t hash, int64_t time_ms);
  // Returns zeros for a key that it does not know.
  Uses UsesOf(uint32_t hash) const;
  // Returns the hashes, of 4 bytes each, that other gateways should learn of.
  std::string TakeJournal();

 private:
  Mutex mutex_;
  std::string journal_ ABSL_GUARDED_BY(mutex_);
  // From the top, a place has the bits of the hash that its index lacks, the frequency and the
  // tick.
  std::unique_ptr<std::atomic<uint64_t>[]> places_;
  std::atomic<uint64_t> tick_{0};  // 0: there are no places yet
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_STORAGE_RECENCY_H_
