// HitsByTable counts the hits of a cache for each table, for the metrics. It also keeps the entries
// of the latest counted hits, as a sample for `ringctl top`.
//
// An atomic addition would cost a tenth of a hit. The counts are therefore exact only until one
// table has had kExactMax hits since the last Take. From then on, one hit in kWeight counts for
// kWeight.
//
// Thread-safe. A hit takes no lock.
#ifndef RINGLEADER_CLIENT_CACHE_HITS_BY_TABLE_H_
#define RINGLEADER_CLIENT_CACHE_HITS_BY_TABLE_H_

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <map>

#include "common/base/mutex.h"
#include "common/metrics/counters.h"

namespace ringleader::client {

class HitsByTable {
 public:
  static constexpr uint64_t kExactMax = 32768;
  static constexpr uint64_t kWeight = 128;
  // The hits of further tables are not counted until the next Take.
  static constexpr size_t kTablesMax = 256;

  // Returns the number of hits for which the current one stands, or 0. The golden ratio's multiples
  // spread the samples evenly, also over a program that cycles through its tables. A clock would
  // not do, because some keep their value for thousands of hits.
  uint64_t Sample() const {
    if (!is_sampling_.load(std::memory_order_relaxed)) return 1;
    thread_local uint64_t phase = 0;
    phase += kGoldenRatio;
    return phase < UINT64_MAX / kWeight ? kWeight : 0;
  }

  void Add(uint64_t table, uint64_t hits) {
    for (size_t probe = 0; table <= UINT32_MAX && probe < kTablesMax; ++probe) {
      std::atomic<uint64_t>& cell = cells_[(table + probe) % kTablesMax];
      for (uint64_t old = cell.load(); old == 0 || old >> 32 == table;) {
        const uint64_t count = std::min<uint64_t>((old & UINT32_MAX) + hits, UINT32_MAX);
        if (!cell.compare_exchange_weak(old, table << 32 | count)) continue;
        if (count >= kExactMax && !is_sampling_.load()) is_sampling_.store(true);
        return;
      }
    }
    if (!is_sampling_.load()) is_sampling_.store(true);  // the search is too slow for every hit
  }

  // `hash` is that of the entry of a counted hit.
  void AddEntry(uint64_t hash) {
    thread_local size_t place = 0;
    entries_[place++ % entries_.size()].store(hash, std::memory_order_relaxed);
  }

  // Divides `hits` among the entries that were added since the previous call, by their hashes.
  std::map<uint64_t, uint64_t> TakeEntries(uint64_t hits) {
    std::map<uint64_t, uint64_t> shares;
    uint64_t samples = 0;
    for (std::atomic<uint64_t>& entry : entries_) {
      const uint64_t hash = entry.exchange(0, std::memory_order_relaxed);
      if (hash == 0) continue;
      ++shares[hash];
      ++samples;
    }
    for (auto& [hash, share] : shares) share = share * hits / samples;
    return shares;
  }

  // Returns all hits so far, by the table's id.
  std::map<uint64_t, uint64_t> Totals() const {
    MutexLock lock(mutex_);
    std::map<uint64_t, uint64_t> totals = taken_;
    for (const std::atomic<uint64_t>& cell : cells_) {
      if (const uint64_t count = cell.load()) totals[count >> 32] += count & UINT32_MAX;
    }
    return totals;
  }

  // Returns the hits since the previous call, by the table's id.
  std::map<uint64_t, uint64_t> Take() {
    MutexLock lock(mutex_);
    std::map<uint64_t, uint64_t> hits;
    for (std::atomic<uint64_t>& cell : cells_) {
      if (const uint64_t taken = cell.exchange(0)) hits[taken >> 32] += taken & UINT32_MAX;
    }
    for (const auto& [table, count] : hits) taken_[table] += count;
    is_sampling_.store(false);
    return hits;
  }

 private:
  static constexpr uint64_t kGoldenRatio = 0x9E3779B97F4A7C15;  // its fraction, times 2^64

  alignas(kCacheLineBytes) std::atomic<bool> is_sampling_{false};
  // Each has a table's id in its upper half and a count in its lower half, or is 0.
  alignas(kCacheLineBytes) std::array<std::atomic<uint64_t>, kTablesMax> cells_{};
  std::array<std::atomic<uint64_t>, 256> entries_{};  // 0: none
  mutable Mutex mutex_;
  std::map<uint64_t, uint64_t> taken_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CACHE_HITS_BY_TABLE_H_
