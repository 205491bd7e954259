#include "node/partition/write/item_locks.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/probes/mutants.h"
#include "node/storage/transaction_records.h"

namespace ringleader {

std::optional<HeldLock> ItemLocks::Current(const std::string& record_key, const HeldLock* applied,
                                           uint64_t* seen) const {
  if (const Overlay::Version* pending = pipeline_.FindPending(record_key)) {
    *seen = std::max(*seen, pending->batch);
    if (!pending->item.has_value()) return std::nullopt;
    absl::StatusOr<HeldLock> lock = DecodeHeldLock({.item = *pending->item});
    CHECK_OK(lock.status());
    return *std::move(lock);
  }
  return applied == nullptr ? std::nullopt : std::optional(*applied);
}

std::optional<HeldLock> ItemLocks::FindExclusive(const std::string& key, uint64_t* seen) const {
  if (IsIdle()) return std::nullopt;
  const auto& locks = context_.state.transactions().locks();
  const auto lock = locks.find(key);
  return Current(LockKey(key), lock == locks.end() ? nullptr : &lock->second, seen);
}

std::optional<HeldLock> ItemLocks::FindShared(const TransactionState::ItemAndAttempt& name,
                                              uint64_t* seen) const {
  const auto& locks = context_.state.transactions().shared_locks();
  const auto applied = locks.find(name);
  if (applied == locks.end() && !sharing_.contains(name)) return std::nullopt;
  std::optional<HeldLock> lock = Current(SharedLockKey(name.first, name.second),
                                         applied == locks.end() ? nullptr : &applied->second, seen);
  if (lock.has_value()) lock->is_shared = true;
  return lock;
}

std::optional<HeldLock> ItemLocks::Find(const std::string& key, uint64_t* seen) const {
  std::optional<HeldLock> lock = FindExclusive(key, seen);
  const auto& applied = context_.state.transactions().shared_locks();
  if ((applied.empty() && sharing_.empty()) || MUTANT("writes-ignore-shared-locks")) return lock;
  const TransactionState::ItemAndAttempt first(key, "");
  for (auto each = applied.lower_bound(first);
       !lock.has_value() && each != applied.end() && each->first.first == key; ++each) {
    lock = FindShared(each->first, seen);
  }
  for (auto each = sharing_.lower_bound(first);
       !lock.has_value() && each != sharing_.end() && each->first == key; ++each) {
    lock = FindShared(*each, seen);
  }
  return lock;
}

std::optional<HeldLock> ItemLocks::FindOf(const std::string& attempt, const std::string& key,
                                          uint64_t* seen) const {
  std::optional<HeldLock> lock = FindExclusive(key, seen);
  if (lock.has_value() && lock->attempt == attempt) return lock;
  if (context_.state.transactions().shared_locks().empty() && sharing_.empty()) return std::nullopt;
  return FindShared({key, attempt}, seen);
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

bool ItemLocks::ForbidsPrefixLease(const model::KeyPrefix& prefix) const {
  const auto is_within = [&prefix](const auto& reserved) {
    return prefix.Contains(reserved.first);
  };
  return std::ranges::any_of(*reserved_, is_within) ||
         context_.state.transactions().HasWriteLock(prefix);
}

std::shared_ptr<void> ItemLocks::Reserve(std::vector<std::string> keys) {
  for (const std::string& key : keys) ++(*reserved_)[key];
  return {reserved_.get(), [reserved = reserved_, held = std::move(keys)](void*) {
            for (const std::string& key : held) {
              if (--reserved->at(key) == 0) reserved->erase(key);
            }
          }};
}

// A lock disappears without a release if the log refuses its batch.
void ItemLocks::Wait(const std::string& key, WaitingRequest waiting, bool shares) {
  if (!waiting.locked_out.has_value()) waiting.locked_out = context_.Now();
  const auto is_blocked = [this, key, shares] {
    uint64_t seen = 0;
    const std::optional<HeldLock> lock = Find(key, &seen);
    return lock.has_value() && (!lock->is_shared || !shares || HasWaitingWriter(key));
  };
  const Duration limit = WaitLeft(waiting);
  context_.waiters.Wait(WaitReason::kLock, key, {std::move(waiting), limit, is_blocked, shares});
}

bool ItemLocks::HasWaitingWriter(const std::string& key) const {
  const WaiterTable::Queue* const waiting = context_.waiters.Find(WaitReason::kLock, key);
  return waiting != nullptr && !std::ranges::all_of(*waiting, &BlockedRequest::shares);
}

Duration ItemLocks::WaitLeft(const WaitingRequest& waiting) const {
  if (!waiting.locked_out.has_value()) return Duration::max();
  const auto& options = context_.place.options;
  return (waiting.waits_briefly ? options.brief_lock_wait : options.lock_wait) -
         WaiterElapsed(*waiting.locked_out, context_.Now());
}

void ItemLocks::Maintain() {
  std::erase_if(sharing_, [this](const TransactionState::ItemAndAttempt& name) {
    return !pipeline_.IsPending(SharedLockKey(name.first, name.second));
  });
}

}  // namespace ringleader
