// Waiters wakes the blocked clients of one gateway when their keys may have something for them. A
// client that was woken runs its command again, so a needless wake-up is harmless.
//
// It learns of this gateway's changes at once. For those of other gateways it reads each key
// repeatedly. The key then soon has a lease, and the reads stay in this process until it changes.
// The nodes keep nothing about waiters, so elections and splits cannot lose a wake-up.
//
// Threads: any thread may call the public methods. Everything else runs on the engine's executor.
#ifndef RINGLEADER_GATEWAY_REDIS_MESSAGING_WAITERS_H_
#define RINGLEADER_GATEWAY_REDIS_MESSAGING_WAITERS_H_

#include <atomic>
#include <functional>
#include <map>
#include <vector>

#include "gateway/redis/execution/job.h"

namespace ringleader::redis {

class Waiters {
 public:
  explicit Waiters(Engine& engine) : engine_(engine) {}

  // Calls `wake` at most once. A client that sleeps again before it leaves keeps its place.
  void Sleep(uint64_t client, Wait wait, std::function<void()> wake);
  void Leave(uint64_t client);
  void NoteChanges(const Keyspace& keyspace);
  size_t count() const { return count_; }

 private:
  struct Waiter {
    uint64_t place = 0;  // rises with the time of arrival
    Wait wait;
    std::function<void()> wake;  // null: the client is awake
  };
  struct WatchedKey {
    std::map<uint64_t, std::pair<Waiter*, size_t>> waiters;  // by place, with the key's index
    Duration pause{0};
    TimerId timer = 0;
    bool is_reading = false;
  };

  void Add(uint64_t client, Wait wait, std::function<void()> wake);
  void Remove(uint64_t client);
  // Reads the key now, or as soon as the current read has ended.
  void Hasten(const Key& key);
  void Poll(const Key& key);
  void Examine(const Key& key, const absl::StatusOr<Slot>& slot);

  Engine& engine_;
  std::map<uint64_t, Waiter> waiters_;  // by client
  std::map<Key, WatchedKey> keys_;
  uint64_t last_place_ = 0;
  std::atomic<size_t> count_{0};
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_MESSAGING_WAITERS_H_
