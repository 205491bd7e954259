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

void KeyWatcher::Add(const Key& key, uint64_t id, Listener listener) {
  keys_[key].listeners[id] = std::move(listener);
  Hasten(key);
}

void KeyWatcher::Remove(const Key& key, uint64_t id) {
  const auto found = keys_.find(key);
  if (found != keys_.end() && found->second.listeners.erase(id) > 0)
    KeepIfWanted(key, found->second);
}

void KeyWatcher::Hasten(const Key& key) {
  const auto found = keys_.find(key);
  if (found == keys_.end() || std::exchange(found->second.is_hastened, true)) return;
  found->second.pause = Duration(0);
  if (!found->second.is_reading) ReadAfter(key, found->second, Duration(0));
}

KeyWatcher::WatchedKey* KeyWatcher::Find(const Key& key, uint64_t read) {
  const auto found = keys_.find(key);
  return found == keys_.end() || found->second.read != read ? nullptr : &found->second;
}

void KeyWatcher::ReadAfter(const Key& key, WatchedKey& watched, Duration pause) {
  engine_.executor.Cancel(watched.timer);
  watched.timer = engine_.executor.PostAfter(pause, [this, key, previous = watched.read] {
    WatchedKey* const due = Find(key, previous);
    if (due == nullptr) return;
    due->is_reading = true;
    due->is_hastened = false;
    due->read = ++last_read_;
    engine_.store.Read(key, [this, key, read = due->read](const absl::StatusOr<Slot>& slot) {
      if (WatchedKey* const current = Find(key, read)) TakeRead(key, *current, slot);
    });
  });
}

void KeyWatcher::TakeRead(const Key& key, WatchedKey& watched, const absl::StatusOr<Slot>& slot) {
  watched.is_reading = false;
  const int64_t before_ms = engine_.store.RoughlyNow();
  if (!Notify(key, watched, slot)) return;
  if (watched.is_hastened) return ReadAfter(key, watched, Duration(0));
  if (!slot.ok()) return Poll(key, watched);
  if (slot->value.has_value() && slot->value->changes_ms() != 0) {
    // The margin covers a step of the clock, which the listeners have read later.
    const int64_t left_ms = slot->value->changes_ms() - before_ms;
    if (left_ms > -kWatchPollMax / std::chrono::milliseconds(1))
      ReadAfter(key, watched,
                std::chrono::milliseconds(1 + std::clamp<int64_t>(left_ms, 0, kExpiryTimerMsMax)));
  }
  engine_.store.WhenUncached(key, slot->item_version,
                             [this, key, read = watched.read](bool was_cached) {
                               WatchedKey* const current = Find(key, read);
                               if (current == nullptr || current->is_hastened) return;
                               if (!was_cached) return Poll(key, *current);
                               if (Notify(key, *current, absl::CancelledError())) Hasten(key);
                             });
}

void KeyWatcher::Poll(const Key& key, WatchedKey& watched) {
  const Duration longest = std::max<Duration>(kWatchPollMax, kWatchPollPerKey * keys_.size());
  watched.pause = std::clamp(2 * watched.pause, kWatchPollMin, longest);
  ReadAfter(key, watched, watched.pause);
}

bool KeyWatcher::Notify(const Key& key, WatchedKey& watched, const absl::StatusOr<Slot>& slot) {
  std::erase_if(watched.listeners, [&slot](const auto& each) { return !each.second(slot); });
  return KeepIfWanted(key, watched);
}

bool KeyWatcher::KeepIfWanted(const Key& key, WatchedKey& watched) {
  if (!watched.listeners.empty()) return true;
  engine_.executor.Cancel(watched.timer);
  engine_.store.WhenUncached(key, 0, nullptr);
  keys_.erase(key);
  return false;
}

}  // namespace ringleader::redis
