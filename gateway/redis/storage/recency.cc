#include "gateway/redis/storage/recency.h"

#include <utility>

#include "common/base/coding.h"

namespace ringleader::redis {
namespace {

constexpr size_t kRecencyPlaces = 1 << 21;
constexpr size_t kJournalBytesMax = 512 << 10;

// The ticks of a second fit 32 bits until 2106.
uint32_t TickOf(int64_t time_ms) { return static_cast<uint32_t>(time_ms / 1000); }

}  // namespace

void Recency::Advance(int64_t now_ms) {
  if (places_ == nullptr) places_ = std::make_unique<std::atomic<uint64_t>[]>(kRecencyPlaces);
  tick_ = TickOf(now_ms);
}

void Recency::Use(uint32_t hash) {
  const uint32_t tick = tick_;
  if (tick == 0) return;
  std::atomic<uint64_t>& place = places_[hash % kRecencyPlaces];
  const uint64_t used = uint64_t{hash} << 32 | tick;
  if (place.load(std::memory_order_relaxed) == used) return;
  place.store(used, std::memory_order_relaxed);
  MutexLock lock(mutex_);
  if (journal_.size() < kJournalBytesMax) PutFixed32(hash, journal_);
}

void Recency::Merge(uint32_t hash, int64_t time_ms) {
  std::atomic<uint64_t>& place = places_[hash % kRecencyPlaces];
  if (static_cast<uint32_t>(place.load(std::memory_order_relaxed)) <= TickOf(time_ms))
    place.store(uint64_t{hash} << 32 | TickOf(time_ms), std::memory_order_relaxed);
}

uint32_t Recency::LastUse(uint32_t hash) const {
  const uint64_t used = places_[hash % kRecencyPlaces].load(std::memory_order_relaxed);
  return used >> 32 == hash ? static_cast<uint32_t>(used) : 0;
}

std::string Recency::TakeJournal() {
  MutexLock lock(mutex_);
  return std::exchange(journal_, {});
}

}  // namespace ringleader::redis
