#include "node/partition/state/key_tally.h"

#include <algorithm>
#include <bit>

namespace ringleader {
namespace {

constexpr int64_t kTallyStepsPerLifetime = 256;
constexpr int64_t kTallyStepMsMin = 16;
// Each power of two has at most 512 future times, so only past ones are merged.
constexpr size_t kTallyTimesMax = 32 << 10;

}  // namespace

void KeyTally::Sum::Add(const Sum& other) {
  keys += other.keys;
  bytes += other.bytes;
  volatile_keys += other.volatile_keys;
}

int64_t KeyTally::CountsThrough(int64_t written_ms, int64_t ends_ms) {
  if (ends_ms == 0) return INT64_MAX;
  const int64_t lifetime_ms = std::max(ends_ms, written_ms) - written_ms;
  const auto step_ms =
      static_cast<uint64_t>(std::max(lifetime_ms / kTallyStepsPerLifetime, kTallyStepMsMin));
  return ends_ms | static_cast<int64_t>(std::bit_floor(step_ms) - 1);
}

void KeyTally::Add(int64_t through_ms, const Sum& change) {
  keys_ += change.keys;
  const auto place = sums_.try_emplace(std::max(through_ms, floor_ms_)).first;
  place->second.Add(change);
  if (place->second.keys == 0) sums_.erase(place);
  if (sums_.size() <= kTallyTimesMax) return;
  const Sum oldest = sums_.extract(sums_.begin()).mapped();
  sums_.begin()->second.Add(oldest);
  floor_ms_ = sums_.begin()->first;
}

KeyTally::Live KeyTally::LiveAt(int64_t now_ms) const {
  Live live;
  for (auto each = sums_.lower_bound(now_ms); each != sums_.end(); ++each) {
    live.sum.Add(each->second);
    live.time_to_live_ms +=
        static_cast<double>(each->second.volatile_keys) * static_cast<double>(each->first - now_ms);
  }
  return live;
}

}  // namespace ringleader
