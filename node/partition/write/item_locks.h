// ItemLocks is a leader's view of the transaction locks of its partition: the applied ones, changed
// by those in unapplied batches. It also holds the writes that wait for a lock, and the keys that a
// write has reserved while it waits for cache leases to end.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_WRITE_ITEM_LOCKS_H_
#define RINGLEADER_NODE_PARTITION_WRITE_ITEM_LOCKS_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/partition/write/write_pipeline.h"

namespace ringleader {

class ItemLocks {
 public:
  ItemLocks(const ReplicaContext& context, const WritePipeline& pipeline)
      : context_(context), pipeline_(pipeline) {}

  // Returns true if no item is locked and no change of a lock is unapplied.
  bool IsIdle() const { return context_.state.transactions().locks().empty() && !HasUnapplied(); }
  bool HasUnapplied() const { return last_batch_ > pipeline_.applied_batch(); }
  // Must be called when a lock or its release is added to a batch.
  void Changed(uint64_t batch) { last_batch_ = batch; }
  uint64_t last_batch() const { return last_batch_; }

  // Returns the lock of an item. Raises `seen` to the unapplied batch that took or released it.
  std::optional<HeldLock> Find(const std::string& key, uint64_t* seen) const;
  // Returns true if a transaction may be about to change the item.
  bool ForbidsLease(const std::string& key) const;
  // Returns true if an item of the collection is reserved or has an applied write lock.
  bool ForbidsCollectionLease(const std::string& collection) const;
  // Forbids leases on `keys` and their collections for as long as the returned object lives.
  std::shared_ptr<void> Reserve(std::vector<std::string> keys);

  void Wait(const std::string& key, WaitingRequest waiting);
  // Removes and returns the writes that wait for `key`, in the order of their arrival.
  std::deque<WaitingRequest> TakeWaiting(const std::string& key);
  // Removes and returns the writes whose lock is gone or whose time is over.
  std::vector<WaitingRequest> TakeDue();
  bool HasWaitedTooLong(const WaitingRequest& waiting) const;
  // Answers all waiting writes with `why`.
  void Drop(const data::v1::Response& why);

 private:
  using Reserved = std::map<std::string, int>;

  const ReplicaContext context_;
  const WritePipeline& pipeline_;
  uint64_t last_batch_ = 0;
  const std::shared_ptr<Reserved> reserved_ =
      std::make_shared<Reserved>();                            // requests may outlive the term
  std::map<std::string, std::deque<WaitingRequest>> waiting_;  // bounded by admission
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_WRITE_ITEM_LOCKS_H_
