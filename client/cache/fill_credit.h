// FillCredit keeps a gateway's cache from paying for leases that bring no hits, as when a table's
// reads are spread over far more keys than the cache holds.
//
// Each table has a credit. A miss that tries to fill the cache spends some, and a hit earns half of
// that. Without credit, only a sample of the misses tries, and the others go straight to their
// nodes. A hot key is soon in the sample, and its hits then pay for further fills.
//
// Threads: any thread may call MayTry, and one calls NoteTry.
#ifndef RINGLEADER_CLIENT_CACHE_FILL_CREDIT_H_
#define RINGLEADER_CLIENT_CACHE_FILL_CREDIT_H_

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>

namespace ringleader::client {

class FillCredit {
 public:
  // The first credit pays for a small working set, which is thus cached after one read of each key.
  // A fill costs about twice as much as another miss.
  explicit FillCredit(uint64_t cache_bytes)
      : credit_max_(kTryCost * static_cast<int64_t>(std::min(cache_bytes >> 10, kFreeTriesMax))) {
    for (std::atomic<int64_t>& credit : credits_) credit = credit_max_;
  }

  // The golden ratio's multiples spread the samples evenly, also over a program that cycles
  // through its keys.
  bool MayTry(uint64_t table) {
    return CreditOf(table).load(std::memory_order_relaxed) >= kTryCost ||
           phase_.fetch_add(kGoldenRatio, std::memory_order_relaxed) < UINT64_MAX / kSampledOneIn;
  }

  // `hits` are the table's since the previous call.
  void NoteTry(uint64_t table, uint32_t hits) {
    std::atomic<int64_t>& credit = CreditOf(table);
    const int64_t left = credit.load(std::memory_order_relaxed) + hits - kTryCost;
    credit.store(std::clamp<int64_t>(left, 0, credit_max_), std::memory_order_relaxed);
  }

 private:
  static constexpr int64_t kTryCost = 2;
  static constexpr uint64_t kFreeTriesMax = 2 << 10;
  static constexpr uint64_t kSampledOneIn = 64;
  static constexpr uint64_t kGoldenRatio = 0x9E3779B97F4A7C15;  // its fraction, times 2^64

  std::atomic<int64_t>& CreditOf(uint64_t table) { return credits_[table % credits_.size()]; }

  const int64_t credit_max_;
  std::array<std::atomic<int64_t>, 256> credits_;  // tables may share one
  std::atomic<uint64_t> phase_ = 0;
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CACHE_FILL_CREDIT_H_
