#include "gateway/redis/messaging/key_watcher.h"

#include <algorithm>
#include <utility>

namespace ringleader::redis {
namespace {

// The pause between two reads of a key without a lease doubles from the first to the second.
constexpr Duration kWatchPollMin = std::chrono::milliseconds(1);
constexpr Duration kWatchPollMax = std::chrono::milliseconds(25);
// With many keys the pause grows further, so that a gateway reads at most 20,000 in a second.
constexpr Duration kWatchPollPerKey = std::chrono::microseconds(50);
constexpr int64_t kExpiryTimerMsMax = int64_t{3600} * 1000;

}  // namespace

void KeyWatcher::Read(const Key& key, ReadDone done) { engine_.store.Read(key, std::move(done)); }

void KeyWatcher::WhenUncached(const Key& key, const Slot& slot, std::function<void(bool)> done) {
  engine_.store.WhenUncached(key, slot.item_version, std::move(done));
}

void KeyWatcher::Forget(const Key& key) { engine_.store.WhenUncached(key, 0, nullptr); }

std::optional<Duration> KeyWatcher::UntilExpiry(const Slot& slot) {
  if (!slot.value.has_value() || slot.value->changes_ms() == 0) return std::nullopt;
  // The margin covers a step of the clock, which the listeners read later.
  const int64_t left_ms = slot.value->changes_ms() - engine_.store.RoughlyNow();
  if (left_ms <= -kWatchPollMax / std::chrono::milliseconds(1)) return std::nullopt;
  return std::chrono::milliseconds(1 + std::clamp<int64_t>(left_ms, 0, kExpiryTimerMsMax));
}

Duration KeyWatcher::NextPause(const Key& /*key*/, Duration previous) {
  const Duration longest = std::max<Duration>(kWatchPollMax, kWatchPollPerKey * key_count());
  return std::clamp(2 * previous, kWatchPollMin, longest);
}

}  // namespace ringleader::redis
