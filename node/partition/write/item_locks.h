// ItemLocks is a leader's view of the transaction locks of its partition: the applied ones, changed
// by those in unapplied batches. It also holds the keys that a write has reserved while it waits
// for cache leases to end.
//
// An item has one exclusive lock, or any number of shared ones.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_WRITE_ITEM_LOCKS_H_
#define RINGLEADER_NODE_PARTITION_WRITE_ITEM_LOCKS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/partition/state/waiter_table.h"
#include "node/partition/write/write_pipeline.h"

namespace ringleader {

class ItemLocks {
 public:
  ItemLocks(const ReplicaContext& context, const WritePipeline& pipeline)
      : context_(context), pipeline_(pipeline) {}

  // Returns true if no item is locked and no change of a lock is unapplied.
  bool IsIdle() const { return context_.state.transactions().lock_count() == 0 && !HasUnapplied(); }
  bool HasUnapplied() const { return last_batch_ > pipeline_.applied_batch(); }
  // Must be called when a lock or its release is added to a batch.
  void Changed(uint64_t batch) { last_batch_ = batch; }
  // Must also be called when a shared lock is added to a batch.
  void Shared(const std::string& key, const std::string& attempt) {
    sharing_.emplace(key, attempt);
  }
  uint64_t last_batch() const { return last_batch_; }

  // The Find methods raise `seen` to the unapplied batches that took or released a lock.
  // Returns any lock of an item.
  std::optional<HeldLock> Find(const std::string& key, uint64_t* seen) const;
  std::optional<HeldLock> FindExclusive(const std::string& key, uint64_t* seen) const;
  // Returns the lock that `attempt` has on an item.
  std::optional<HeldLock> FindOf(const std::string& attempt, const std::string& key,
                                 uint64_t* seen) const;
  // Returns true if a transaction may be about to change the item.
  bool ForbidsLease(const std::string& key) const;
  // Returns true if an item of the collection is reserved or has an applied write lock.
  bool ForbidsCollectionLease(const std::string& collection) const;
  bool ForbidsPrefixLease(const model::KeyPrefix& prefix) const;
  // Forbids leases on `keys`, their collections and their prefixes for as long as the returned
  // object lives.
  std::shared_ptr<void> Reserve(std::vector<std::string> keys);

  // Puts a write into the WaiterTable until the lock on `key` is gone. With `shares`, it only
  // checks
  // the item.
  void Wait(const std::string& key, WaitingRequest waiting, bool shares);
  // Returns true if a request that needs the item for itself waits for it.
  bool HasWaitingWriter(const std::string& key) const;
  bool HasWaitedTooLong(const WaitingRequest& waiting) const {
    return WaitLeft(waiting) <= Duration(0);
  }
  // Forgets the shared locks that are applied, or whose batch the log has refused.
  void Maintain();

 private:
  using Reserved = std::map<std::string, int>;

  Duration WaitLeft(const WaitingRequest& waiting) const;
  // Returns the lock under `record_key` after the unapplied batches. `applied` may be null.
  std::optional<HeldLock> Current(const std::string& record_key, const HeldLock* applied,
                                  uint64_t* seen) const;
  std::optional<HeldLock> FindShared(const TransactionState::ItemAndAttempt& name,
                                     uint64_t* seen) const;

  const ReplicaContext context_;
  const WritePipeline& pipeline_;
  uint64_t last_batch_ = 0;
  // Includes every shared lock that is not applied yet. Maintain removes the others.
  std::set<TransactionState::ItemAndAttempt> sharing_;
  const std::shared_ptr<Reserved> reserved_ =
      std::make_shared<Reserved>();  // requests may outlive the term
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_WRITE_ITEM_LOCKS_H_
