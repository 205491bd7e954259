// LockWaiters lists the streams that wait for each lock at one shard.
//
// A server cannot tell a paused or vanished client from a live one, and each such client would cost
// the queue an offer. When one offer is not accepted, the shard therefore ends all waits for that
// lock. The live clients call again with their places. Thread-compatible.
#ifndef RINGLEADER_GATEWAY_KEY_VALUE_LOCK_WAITERS_H_
#define RINGLEADER_GATEWAY_KEY_VALUE_LOCK_WAITERS_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "common/env/executor.h"

namespace ringleader::gateway {

class LockWaiters {
 public:
  using Lock = std::pair<std::string, std::string>;  // its table and its name

  // Returns the number for Remove.
  uint64_t Add(const Lock& lock, Task end) {
    waiters_[lock].emplace(++added_, std::move(end));
    return added_;
  }
  void Remove(const Lock& lock, uint64_t number) {
    const auto found = waiters_.find(lock);
    if (found != waiters_.end() && found->second.erase(number) > 0 && found->second.empty())
      waiters_.erase(found);
  }
  bool Has(const Lock& lock) const { return waiters_.contains(lock); }
  void EndAll(const Lock& lock) {
    auto found = waiters_.extract(lock);
    if (found.empty()) return;
    for (auto& [number, end] : found.mapped()) end();
  }

 private:
  std::map<Lock, std::map<uint64_t, Task>> waiters_;
  uint64_t added_ = 0;
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_KEY_VALUE_LOCK_WAITERS_H_
