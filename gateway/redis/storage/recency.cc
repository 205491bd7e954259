#include "gateway/redis/storage/recency.h"

#include <algorithm>
#include <utility>

#include "common/base/coding.h"

namespace ringleader::redis {
namespace {

constexpr int kPlaceIndexBits = 21;
constexpr int kTickBits = 40;
constexpr int kFrequencyBits = 13;
static_assert(32 - kPlaceIndexBits + kFrequencyBits + kTickBits == 64);
constexpr size_t kRecencyPlaces = size_t{1} << kPlaceIndexBits;
constexpr uint64_t kFrequencyMax = (uint64_t{1} << kFrequencyBits) - 1;
constexpr int64_t kTickMs = 20;
constexpr uint64_t kTicksPerSecond = 1000 / kTickMs;
constexpr uint64_t kTicksPerHalving = 120 * kTicksPerSecond;
constexpr size_t kJournalBytesMax = 512 << 10;

uint64_t TickOf(int64_t time_ms) { return static_cast<uint64_t>(time_ms / kTickMs); }
uint64_t TickInPlace(uint64_t place) { return place & ((uint64_t{1} << kTickBits) - 1); }

// Returns 0 if the place belongs to another key.
uint64_t PlaceIfOwn(uint64_t place, uint32_t hash) {
  return place >> (kTickBits + kFrequencyBits) == hash >> kPlaceIndexBits ? place : 0;
}

uint64_t FrequencyAt(uint64_t place, uint64_t tick) {
  const uint64_t last = TickInPlace(place);
  const uint64_t halvings = std::max(tick, last) / kTicksPerHalving - last / kTicksPerHalving;
  return (place >> kTickBits & kFrequencyMax) >> std::min<uint64_t>(halvings, kFrequencyBits);
}

uint64_t PlaceAfterUse(uint64_t own, uint32_t hash, uint64_t tick) {
  const uint64_t frequency = std::min(FrequencyAt(own, tick) + 1, kFrequencyMax);
  return (uint64_t{hash >> kPlaceIndexBits} << kFrequencyBits | frequency) << kTickBits |
         std::max(TickInPlace(own), TickInPlace(tick));
}

}  // namespace

void Recency::Advance(int64_t now_ms) {
  if (places_ == nullptr) places_ = std::make_unique<std::atomic<uint64_t>[]>(kRecencyPlaces);
  tick_ = TickOf(now_ms);
}

void Recency::Use(uint32_t hash) {
  const uint64_t tick = tick_;
  if (tick == 0) return;
  std::atomic<uint64_t>& place = places_[hash % kRecencyPlaces];
  const uint64_t own = PlaceIfOwn(place.load(std::memory_order_relaxed), hash);
  if (TickInPlace(own) >= tick) return;
  place.store(PlaceAfterUse(own, hash, tick), std::memory_order_relaxed);
  if (TickInPlace(own) / kTicksPerSecond == tick / kTicksPerSecond) return;
  MutexLock lock(mutex_);
  if (journal_.size() < kJournalBytesMax) PutFixed32(hash, journal_);
}

void Recency::Merge(uint32_t hash, int64_t time_ms) {
  std::atomic<uint64_t>& place = places_[hash % kRecencyPlaces];
  const uint64_t old = place.load(std::memory_order_relaxed);
  const uint64_t own = PlaceIfOwn(old, hash);
  if (own != 0 || TickInPlace(old) <= TickOf(time_ms))
    place.store(PlaceAfterUse(own, hash, TickOf(time_ms)), std::memory_order_relaxed);
}

Recency::Uses Recency::UsesOf(uint32_t hash) const {
  const uint64_t tick = tick_;
  if (tick == 0) return {};
  const uint64_t own =
      PlaceIfOwn(places_[hash % kRecencyPlaces].load(std::memory_order_relaxed), hash);
  return {static_cast<int64_t>(TickInPlace(own)) * kTickMs,
          static_cast<uint32_t>(FrequencyAt(own, tick))};
}

std::string Recency::TakeJournal() {
  MutexLock lock(mutex_);
  return std::exchange(journal_, {});
}

}  // namespace ringleader::redis
