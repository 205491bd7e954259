// TransactionState is the in-memory copy of one replica's applied locks and unfinished commits. It
// also remembers where items were deleted, which `Unchanged` needs for absent items.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_STATE_TRANSACTION_STATE_H_
#define RINGLEADER_NODE_PARTITION_STATE_TRANSACTION_STATE_H_

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "model/codec/key_prefix.h"
#include "node/storage/records.h"
#include "node/storage/store.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader {

struct HeldLock {
  std::string attempt;
  std::string transaction;
  bool writes = false;  // false: the transaction only requires the item to stay as it is
  uint64_t index = 0;   // of the entry that took the lock; 0: it is not applied yet
  int64_t time_us = 0;
  bool is_shared = false;  // it belongs to a check, and other checks may lock the item too

  // Returns the key of this lock's record.
  std::string RecordKey(absl::string_view item_key) const;
};

// Decodes a Lock message. Returns DATA_LOSS if it is malformed.
absl::StatusOr<HeldLock> DecodeHeldLock(const StoredItem& stored);

class TransactionState {
 public:
  // The first and last period that may have receipts.
  struct Periods {
    uint64_t first = 0;
    uint64_t last = 0;
  };

  using ItemAndAttempt = std::pair<std::string, std::string>;

  absl::Status Load(Store& store);
  // Must be called for every put and delete that is applied.
  absl::Status ApplyPut(absl::string_view key, const StoredItem& stored);
  void ApplyDelete(absl::string_view key, uint64_t index);

  // Returns true if a key in `keys` has a write lock from log index `through` or earlier.
  bool HasWriteLock(const model::KeyRange& keys, uint64_t through = UINT64_MAX) const;
  bool HasWriteLock(const model::KeyPrefix& prefix, uint64_t through = UINT64_MAX) const;
  bool IsWriteLocked(absl::string_view key) const;
  // Returns true if a transaction has released some of its locks here, and still has a write lock
  // in the prefix. The commit of large items takes several entries.
  bool IsPartlyCommitted(const model::KeyPrefix& prefix) const;
  // Returns true if the applied item, whose version is `version` (0: absent), satisfies
  // `unchanged`.
  bool IsUnchanged(absl::string_view key, uint64_t version,
                   const data::v1::Unchanged& unchanged) const;

  // The exclusive locks, by item key.
  const std::map<std::string, HeldLock, std::less<>>& locks() const { return locks_; }
  const std::map<ItemAndAttempt, HeldLock>& shared_locks() const { return shared_locks_; }
  size_t lock_count() const { return locks_.size() + shared_locks_.size(); }
  // Visits the locks of both kinds, each with its item's key.
  void ForEachLock(absl::FunctionRef<void(const std::string&, const HeldLock&)> visit) const;
  // The commit records and the staged records, as serialized steps by attempt.
  const std::map<std::string, std::string, std::less<>>& commits() const { return commits_; }
  const std::optional<Periods>& receipt_periods() const { return receipt_periods_; }

 private:
  static constexpr size_t kDeleteBuckets = 512;

  struct Attempt {
    size_t locks = 0;  // exclusive ones
    bool has_released = false;
  };

  bool AnyWriteLock(const model::KeyRange& keys,
                    absl::FunctionRef<bool(const std::string&, const HeldLock&)> test) const;
  void EraseLock(absl::string_view key);

  std::map<std::string, HeldLock, std::less<>> locks_;
  std::map<std::string, Attempt> attempts_;
  std::map<ItemAndAttempt, HeldLock> shared_locks_;
  std::map<std::string, std::string, std::less<>> commits_;
  std::optional<Periods> receipt_periods_;
  // No item whose key hashes to a bucket was deleted after this index.
  std::array<uint64_t, kDeleteBuckets> last_deletes_{};
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_TRANSACTION_STATE_H_
