#include "node/partition/state/transaction_state.h"

#include <algorithm>

#include "common/base/status.h"
#include "model/token.h"
#include "node/storage/key_numbers.h"
#include "node/storage/leveldb_slice.h"
#include "node/storage/transaction_records.h"
#include "ringleader/node/v1/transaction.pb.h"

namespace ringleader {

std::string HeldLock::RecordKey(absl::string_view item_key) const {
  return is_shared ? SharedLockKey(item_key, attempt) : LockKey(item_key);
}

absl::StatusOr<HeldLock> DecodeHeldLock(const StoredItem& stored) {
  node::v1::Lock lock;
  if (!lock.ParseFromArray(stored.item.data(), static_cast<int>(stored.item.size()))) {
    return absl::DataLossError("malformed lock");
  }
  return HeldLock{.attempt = lock.attempt(),
                  .transaction = lock.transaction(),
                  .writes = lock.change() != node::v1::Lock::CHANGE_NONE,
                  .index = stored.index,
                  .time_us = stored.time_us};
}

// Only the first receipt of each period is read, because there may be millions.
absl::Status TransactionState::Load(Store& store) {
  last_deletes_.fill(store.state().applied.last.index);
  const auto iterator = store.NewIterator(false);
  iterator->Seek(LockKey(""));
  while (iterator->Valid() && iterator->key()[0] <= kCommitSpace) {
    const absl::string_view key = ViewOf(iterator->key());
    ASSIGN_OR_RETURN(const StoredItem stored, DecodeStoredItem(ViewOf(iterator->value())));
    RETURN_IF_ERROR(ApplyPut(key, stored));
    if (key.front() == kReceiptSpace) {
      iterator->Seek(ReceiptKey(KeyNumberAt(key, 1) + 1, ""));
    } else {
      iterator->Next();
    }
  }
  return store.CheckIterator(*iterator);
}

absl::Status TransactionState::ApplyPut(absl::string_view key, const StoredItem& stored) {
  const char space = key.empty() ? '\0' : key.front();
  if (space == kLockSpace) {
    const std::optional<ItemAndAttempt> shared = ParseSharedLockKey(key);
    if (!shared) EraseLock(key.substr(1));
    HeldLock& lock = shared ? shared_locks_[*shared] : locks_[std::string(key.substr(1))];
    ASSIGN_OR_RETURN(lock, DecodeHeldLock(stored));
    lock.is_shared = shared.has_value();
    if (!shared) ++attempts_[lock.attempt].locks;
  } else if (space == kCommitSpace) {
    commits_[std::string(key.substr(1))] = std::string(stored.item);
  } else if (space == kReceiptSpace) {
    const uint64_t period = KeyNumberAt(key, 1);
    receipt_periods_ =
        Periods{receipt_periods_.has_value() ? receipt_periods_->first : period, period};
  }
  return absl::OkStatus();
}

void TransactionState::ApplyDelete(absl::string_view key, uint64_t index) {
  const char space = key.empty() ? '\0' : key.front();
  if (space == static_cast<char>(model::KeySpace::kItem)) {
    last_deletes_[model::Xxh64(key, 0) % kDeleteBuckets] = index;
  } else if (space == kLockSpace) {
    const std::optional<ItemAndAttempt> shared = ParseSharedLockKey(key);
    shared ? void(shared_locks_.erase(*shared)) : EraseLock(key.substr(1));
  } else if (space == kCommitSpace) {
    commits_.erase(std::string(key.substr(1)));
  }
}

void TransactionState::ForEachLock(
    absl::FunctionRef<void(const std::string&, const HeldLock&)> visit) const {
  for (const auto& [key, lock] : locks_) visit(key, lock);
  for (const auto& [name, lock] : shared_locks_) visit(name.first, lock);
}

void TransactionState::EraseLock(absl::string_view key) {
  const auto lock = locks_.find(key);
  if (lock == locks_.end()) return;
  const auto attempt = attempts_.find(lock->second.attempt);
  attempt->second.has_released = true;
  if (--attempt->second.locks == 0) attempts_.erase(attempt);
  locks_.erase(lock);
}

bool TransactionState::AnyWriteLock(
    const model::KeyRange& keys,
    absl::FunctionRef<bool(const std::string&, const HeldLock&)> test) const {
  for (auto lock = locks_.lower_bound(keys.start); lock != locks_.end() && lock->first < keys.limit;
       ++lock) {
    if (lock->second.writes && test(lock->first, lock->second)) return true;
  }
  return false;
}

bool TransactionState::HasWriteLock(const model::KeyRange& keys, uint64_t through) const {
  return AnyWriteLock(
      keys, [through](const std::string&, const HeldLock& lock) { return lock.index <= through; });
}

bool TransactionState::HasWriteLock(const model::KeyPrefix& prefix, uint64_t through) const {
  return AnyWriteLock(model::TableRange(prefix.table, {}),
                      [&](const std::string& key, const HeldLock& lock) {
                        return lock.index <= through && prefix.Contains(key);
                      });
}

bool TransactionState::IsPartlyCommitted(const model::KeyPrefix& prefix) const {
  return AnyWriteLock(model::TableRange(prefix.table, {}),
                      [&](const std::string& key, const HeldLock& lock) {
                        return prefix.Contains(key) && attempts_.at(lock.attempt).has_released;
                      });
}

bool TransactionState::IsWriteLocked(absl::string_view key) const {
  const auto lock = locks_.find(key);
  return lock != locks_.end() && lock->second.writes;
}

bool TransactionState::IsUnchanged(absl::string_view key, uint64_t version,
                                   const data::v1::Unchanged& unchanged) const {
  if (version != unchanged.item_version()) return false;
  return version != 0 ||
         last_deletes_[model::Xxh64(key, 0) % kDeleteBuckets] <= unchanged.read_index();
}

}  // namespace ringleader
