#include "node/partition/write/item_locks.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "node/storage/transaction_records.h"

namespace ringleader {

std::optional<HeldLock> ItemLocks::Find(const std::string& key, uint64_t* seen) const {
  if (const Overlay::Version* pending =
          HasUnapplied() ? pipeline_.FindPending(LockKey(key)) : nullptr) {
    *seen = std::max(*seen, pending->batch);
    if (!pending->item.has_value()) return std::nullopt;
    absl::StatusOr<HeldLock> lock = DecodeHeldLock({.item = *pending->item});
    CHECK_OK(lock.status());
    return *std::move(lock);
  }
  const auto& locks = context_.state.transactions().locks();
  const auto lock = locks.find(key);
  return lock == locks.end() ? std::nullopt : std::optional(lock->second);
}

bool ItemLocks::ForbidsLease(const std::string& key) const {
  return reserved_->contains(key) || context_.state.transactions().IsWriteLocked(key) ||
         (HasUnapplied() && pipeline_.IsPending(LockKey(key)));
}

bool ItemLocks::ForbidsCollectionLease(const std::string& collection) const {
  const model::KeyRange keys{collection, model::PrefixEnd(collection)};
  const auto reserved = reserved_->lower_bound(collection);
  return (reserved != reserved_->end() && keys.Contains(reserved->first)) ||
         context_.state.transactions().HasWriteLock(keys, UINT64_MAX);
}

std::shared_ptr<void> ItemLocks::Reserve(std::vector<std::string> keys) {
  for (const std::string& key : keys) ++(*reserved_)[key];
  return {reserved_.get(), [reserved = reserved_, held = std::move(keys)](void*) {
            for (const std::string& key : held) {
              if (--reserved->at(key) == 0) reserved->erase(key);
            }
          }};
}

void ItemLocks::Wait(const std::string& key, WaitingRequest waiting) {
  if (!waiting.locked_out.has_value()) waiting.locked_out = context_.Now();
  waiting.Enter(RequestStages::kLock, context_.Now());
  waiting_[key].push_back(std::move(waiting));
}

std::deque<WaitingRequest> ItemLocks::TakeWaiting(const std::string& key) {
  auto waiting = waiting_.extract(key);
  return waiting.empty() ? std::deque<WaitingRequest>() : std::move(waiting.mapped());
}

bool ItemLocks::HasWaitedTooLong(const WaitingRequest& waiting) const {
  const auto& options = context_.place.options;
  return waiting.locked_out.has_value() &&
         WaiterElapsed(*waiting.locked_out, context_.Now()) >=
             (waiting.waits_briefly ? options.brief_lock_wait : options.lock_wait);
}

// A lock disappears without a release if the log refuses its batch.
std::vector<WaitingRequest> ItemLocks::TakeDue() {
  std::vector<WaitingRequest> due;
  for (auto& [key, writes] : std::exchange(waiting_, {})) {
    uint64_t seen = 0;
    const bool is_locked = Find(key, &seen).has_value();
    for (WaitingRequest& waiting : writes) {
      if (is_locked && !HasWaitedTooLong(waiting) &&
          !context_.requests.IsPastItsTime(waiting.pending)) {
        waiting_[key].push_back(std::move(waiting));
      } else {
        due.push_back(std::move(waiting));
      }
    }
  }
  return due;
}

void ItemLocks::Drop(const data::v1::Response& why) {
  for (auto& [key, writes] : std::exchange(waiting_, {})) {
    for (WaitingRequest& waiting : writes) context_.requests.AnswerWaiting(waiting, why);
  }
}

}  // namespace ringleader
