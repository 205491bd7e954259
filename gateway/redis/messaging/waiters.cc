#include "gateway/redis/messaging/waiters.h"

#include <algorithm>
#include <utility>

namespace ringleader::redis {
namespace {

// The pause between two reads of a key doubles from the first to the second of these.
constexpr Duration kWaitPollMin = std::chrono::milliseconds(1);
constexpr Duration kWaitPollMax = std::chrono::milliseconds(25);
// With many keys the pause grows further, so that a gateway reads at most 20,000 in a second.
constexpr Duration kWaitPollPerKey = std::chrono::microseconds(50);

}  // namespace

void Waiters::Sleep(uint64_t client, Wait wait, std::function<void()> wake) {
  wait.arguments = {};
  engine_.executor.Post([this, client, what = std::move(wait), then = std::move(wake)]() mutable {
    Add(client, std::move(what), std::move(then));
  });
}

void Waiters::Leave(uint64_t client) {
  engine_.executor.Post([this, client] { Remove(client); });
}

void Waiters::NoteChanges(const Keyspace& keyspace) {
  if (count_ == 0) return;
  std::vector<Key> keys;
  for (const auto& [key, slot] : keyspace.slots()) {
    if (slot.wakes_waiters()) keys.push_back(key);
  }
  if (keys.empty()) return;
  engine_.executor.Post([this, changed = std::move(keys)] {
    for (const Key& key : changed) Hasten(key);
  });
}

void Waiters::Add(uint64_t client, Wait wait, std::function<void()> wake) {
  Waiter& waiter = waiters_[client];
  count_ = waiters_.size();
  CHECK(waiter.place == 0 || waiter.wait.keys == wait.keys);
  waiter = {waiter.place == 0 ? ++last_place_ : waiter.place, std::move(wait), std::move(wake)};
  for (size_t index = 0; index < waiter.wait.keys.size(); ++index)
    keys_[waiter.wait.keys[index]].waiters[waiter.place] = {&waiter, index};
  for (const Key& key : waiter.wait.keys) Hasten(key);
}

void Waiters::Remove(uint64_t client) {
  const auto removed = waiters_.extract(client);
  count_ = waiters_.size();
  if (removed.empty()) return;
  for (const Key& key : removed.mapped().wait.keys) {
    if (const auto found = keys_.find(key); found != keys_.end())
      found->second.waiters.erase(removed.mapped().place);
  }
  for (const Key& key : removed.mapped().wait.keys) Hasten(key);
}

void Waiters::Hasten(const Key& key) {
  const auto found = keys_.find(key);
  if (found == keys_.end()) return;
  found->second.pause = Duration(0);
  Poll(key);
}

void Waiters::Poll(const Key& key) {
  const auto found = keys_.find(key);
  if (found == keys_.end() || found->second.is_reading) return;
  WatchedKey& watched = found->second;
  engine_.executor.Cancel(watched.timer);
  if (watched.waiters.empty()) return void(keys_.erase(found));
  watched.is_reading = true;
  const Duration longest = std::max<Duration>(kWaitPollMax, kWaitPollPerKey * keys_.size());
  watched.pause = std::clamp(2 * watched.pause, kWaitPollMin, longest);
  engine_.store.Read(key, [this, key](const absl::StatusOr<Slot>& slot) { Examine(key, slot); });
}

// A list or a sorted set wakes the longest-waiting clients, one for each element. A stream wakes
// every client that has not seen this version of it.
void Waiters::Examine(const Key& key, const absl::StatusOr<Slot>& slot) {
  WatchedKey& watched = keys_.at(key);
  watched.is_reading = false;
  watched.timer = engine_.executor.PostAfter(watched.pause, [this, key] { Poll(key); });
  if (!slot.ok()) return;
  const size_t stream_type = Value::Data(StreamLog()).index();
  size_t elements = slot->value.has_value() ? slot->value->count() : 0;
  for (const auto& [place, entry] : watched.waiters) {
    auto& [waiter, index] = entry;
    if (waiter->wait.type == stream_type) {
      if (waiter->wait.item_versions[index] == slot->item_version) continue;
    } else if (elements == 0 || waiter->wait.type != slot->value->data.index()) {
      continue;
    } else {
      --elements;
    }
    if (waiter->wake != nullptr) std::exchange(waiter->wake, nullptr)();
  }
}

}  // namespace ringleader::redis
