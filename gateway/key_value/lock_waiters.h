// LockWaiters lists the streams that wait for each lock at one shard.
//
// A server cannot tell a paused or vanished client from a live one, and each such client would cost
// the queue an offer. When one offer is not accepted, the shard therefore ends all waits for that
// lock. The live clients call again with their places. Thread-compatible.
#ifndef RINGLEADER_GATEWAY_KEY_VALUE_LOCK_WAITERS_H_
#define RINGLEADER_GATEWAY_KEY_VALUE_LOCK_WAITERS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "client/key_value/locks/lock_claim.h"
#include "common/env/executor.h"

namespace ringleader::gateway {

class LockWaiters {
 public:
  using Lock = std::pair<std::string, std::string>;  // its table and its name

  struct Waiter {
    Task end;
    std::weak_ptr<key_value::LockClaim> claim;
    std::string identity;  // ServedCall::Identity
  };

  // Returns the number for Remove.
  uint64_t Add(const Lock& lock, Waiter waiter) {
    waiters_[lock].emplace(++added_, std::move(waiter));
    return added_;
  }
  // Returns the claim to which `holding` can pass in one write, or null. That write has the
  // permissions of the holder, so both must have the same identity.
  std::shared_ptr<key_value::LockClaim> SuccessorOf(const key_value::LockHolding& holding,
                                                    const std::string& identity) const {
    constexpr int kOldestWaiters = 8;  // the queue has nearly the order of their arrival
    const auto found = waiters_.find({holding.table.name(), holding.name});
    if (found == waiters_.end()) return nullptr;
    auto each = found->second.begin();
    for (int count = 0; count < kOldestWaiters && each != found->second.end(); ++count, ++each) {
      auto claim = each->second.claim.lock();
      if (claim != nullptr && claim->MaySucceed(holding) && each->second.identity == identity)
        return claim;
    }
    return nullptr;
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
    for (auto& [number, waiter] : found.mapped()) waiter.end();
  }

 private:
  std::map<Lock, std::map<uint64_t, Waiter>> waiters_;
  uint64_t added_ = 0;
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_KEY_VALUE_LOCK_WAITERS_H_
