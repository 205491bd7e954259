// LeaseWatcher follows the values of keys, for the library's watches and for the Redis gateway.
//
// It reads a key under a lease, and then does nothing until that lease ends. A leader revokes the
// lease before every write, and an election or a split ends it too, so no change goes unnoticed. A
// read during a write gets the old value and no lease, so a key is polled until it has a lease.
//
// A key has one read at a time, so its listeners receive the values in order.
//
// Threads: one executor, which must stop before the watcher is destroyed.
#ifndef RINGLEADER_CLIENT_CACHE_LEASE_WATCHER_H_
#define RINGLEADER_CLIENT_CACHE_LEASE_WATCHER_H_

#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "common/env/executor.h"

namespace ringleader::client {

template <typename Key, typename Value>
class LeaseWatcher {
 public:
  // Gets the result of each read, and CANCELLED when the lease has ended. It returns false to stop
  // listening, and must not call the watcher.
  using Listener = std::function<bool(const absl::StatusOr<Value>&)>;

  explicit LeaseWatcher(Executor& executor) : executor_(executor) {}
  virtual ~LeaseWatcher() = default;

  // Replaces the listener with this id, and reads the key soon.
  void Add(const Key& key, uint64_t id, Listener listener) {
    keys_[key].listeners[id] = std::move(listener);
    Hasten(key);
  }

  void Remove(const Key& key, uint64_t id) {
    const auto found = keys_.find(key);
    if (found != keys_.end() && found->second.listeners.erase(id) > 0)
      KeepIfWanted(key, found->second);
  }

  // Reads the key soon, if it has a listener.
  void Hasten(const Key& key) {
    const auto found = keys_.find(key);
    if (found == keys_.end() || std::exchange(found->second.is_hastened, true)) return;
    found->second.pause = Duration(0);
    if (!found->second.is_reading) ReadAfter(key, found->second, Duration(0));
  }

 protected:
  using ReadDone = std::function<void(const absl::StatusOr<Value>&)>;

  size_t key_count() const { return keys_.size(); }
  // Reads the key before it returns, unless a read is under way.
  void ReadNow(const Key& key) {
    const auto found = keys_.find(key);
    if (found == keys_.end() || found->second.is_reading) return;
    found->second.pause = Duration(0);
    StartRead(key, found->second);
  }

 private:
  struct WatchedKey {
    std::map<uint64_t, Listener> listeners;
    uint64_t read = 0;  // the number of the latest one
    Duration pause{0};
    TimerId timer = 0;
    bool is_reading = false;
    bool is_hastened = false;
  };

  virtual void Read(const Key& key, ReadDone done) = 0;
  // Calls `done` with true when the lease on `value` ends, or soon with false if it has none.
  virtual void WhenUncached(const Key& key, const Value& value, std::function<void(bool)> done) = 0;
  // Is called when the key has lost its last listener.
  virtual void Forget(const Key& key) = 0;
  // Returns when to read again because a part of `value` expires, which ends no lease.
  virtual std::optional<Duration> UntilExpiry(const Value& value) = 0;
  // Returns the pause before the next read of a key without a lease. `previous` starts at zero.
  virtual Duration NextPause(const Key& key, Duration previous) = 0;

  // Returns null if the key has been removed or read again since.
  WatchedKey* Find(const Key& key, uint64_t read) {
    const auto found = keys_.find(key);
    return found == keys_.end() || found->second.read != read ? nullptr : &found->second;
  }

  void ReadAfter(const Key& key, WatchedKey& watched, Duration pause) {
    executor_.Cancel(watched.timer);
    watched.timer = executor_.PostAfter(pause, [this, key, previous = watched.read] {
      if (WatchedKey* const due = Find(key, previous)) StartRead(key, *due);
    });
  }

  void StartRead(const Key& key, WatchedKey& watched) {
    watched.is_reading = true;
    watched.is_hastened = false;
    watched.read = ++last_read_;
    Read(key, [this, key, read = watched.read](const absl::StatusOr<Value>& value) {
      if (WatchedKey* const current = Find(key, read)) TakeRead(key, *current, value);
    });
  }

  void TakeRead(const Key& key, WatchedKey& watched, const absl::StatusOr<Value>& value) {
    watched.is_reading = false;
    // The listeners read the clock later, so they cannot miss an expiry for which no timer is set.
    const std::optional<Duration> expiry = value.ok() ? UntilExpiry(*value) : std::nullopt;
    if (!Notify(key, watched, value)) return;
    if (watched.is_hastened) return ReadAfter(key, watched, Duration(0));
    if (!value.ok()) return Poll(key, watched);
    if (expiry.has_value()) ReadAfter(key, watched, *expiry);
    WhenUncached(key, *value, [this, key, read = watched.read](bool was_cached) {
      WatchedKey* const current = Find(key, read);
      if (current == nullptr || current->is_hastened) return;
      if (!was_cached) return Poll(key, *current);
      if (Notify(key, *current, absl::CancelledError())) Hasten(key);
    });
  }

  void Poll(const Key& key, WatchedKey& watched) {
    watched.pause = NextPause(key, watched.pause);
    ReadAfter(key, watched, watched.pause);
  }

  // Both return false if no listener is left, and `watched` is gone.
  bool Notify(const Key& key, WatchedKey& watched, const absl::StatusOr<Value>& value) {
    std::erase_if(watched.listeners, [&value](const auto& each) { return !each.second(value); });
    return KeepIfWanted(key, watched);
  }
  bool KeepIfWanted(const Key& key, WatchedKey& watched) {
    if (!watched.listeners.empty()) return true;
    executor_.Cancel(watched.timer);
    Forget(key);
    keys_.erase(key);
    return false;
  }

  Executor& executor_;
  std::map<Key, WatchedKey> keys_;
  uint64_t last_read_ = 0;
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CACHE_LEASE_WATCHER_H_
