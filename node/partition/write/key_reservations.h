// KeyReservations lets a Redis transaction or a bucket's update that has lost a conflict finish:
// other writers of the keys that it has read wait for it (node/transactions.md). Commits still
// compare versions, so a reservation may be lost at any time, and all of them end with the term.
//
// Invariants
//   1. A key has at most one holder.
//   2. A request waits only for an older holder, and holds no lock meanwhile, unless that holder is
//      an update, which has one key. There is no deadlock.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_WRITE_KEY_RESERVATIONS_H_
#define RINGLEADER_NODE_PARTITION_WRITE_KEY_RESERVATIONS_H_

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/partition/write/item_locks.h"

namespace ringleader {

class KeyReservations {
 public:
  // The time of a transaction's first attempt, and its owner. The lower one is older.
  using Age = std::pair<int64_t, uint64_t>;
  static Age AgeOf(const data::v1::Priority& priority) {
    return {priority.began_ms(), priority.owner()};
  }

  // `on_release` must arrange a later call of Maintain, and then resume the expired writes.
  KeyReservations(const ReplicaContext& context, const WritePipeline& pipeline,
                  const ItemLocks& locks, std::function<void()> on_release)
      : context_(context), pipeline_(pipeline), locks_(locks), on_release_(std::move(on_release)) {}

  // Takes those of the keys that no older transaction holds. Returns true if it has them all, and
  // none has a lock or an unapplied write. The reservation of an update only delays other writers,
  // and never makes one fail.
  bool Take(const Age& age, const std::vector<std::string>& keys, bool is_update);
  void Renew(const Age& age);
  void Release(const Age& age);
  // Ends the reservation of a key that `action` has locked or written.
  void ReleaseKey(const data::v1::Request& action, const std::string& key);

  // Returns whether an older transaction holds the key. An action without a priority is older than
  // the holders that came to this partition after its request.
  bool Blocks(const std::string& key, const data::v1::Request& action,
              const PendingRequest& pending) const;
  // The key must have a holder.
  bool IsHeldByUpdate(const std::string& key) const { return holders_.at(ages_.at(key)).is_update; }
  // Returns how much longer a request may wait for reserved keys.
  Duration WaitLeft(const PendingRequest& pending) const;
  // Puts a write that the key blocks into the WaiterTable, until the key changes hands.
  void Wait(const std::string& key, WaitingRequest waiting);
  // Ends the reservations that were not renewed.
  void Maintain();

  bool empty() const { return ages_.empty(); }

 private:
  struct Holder {
    Instant since;
    Instant renewed;
    bool is_update = false;
    std::set<std::string> keys = {};
  };

  void Forget(const std::string& key);

  const ReplicaContext context_;
  const WritePipeline& pipeline_;
  const ItemLocks& locks_;
  const std::function<void()> on_release_;
  std::map<Age, Holder> holders_;
  std::map<std::string, Age> ages_;  // of the holder of each key
  size_t bytes_ = 0;
  bool has_announced_ = false;  // on_release_ was called, and Maintain has not followed
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_WRITE_KEY_RESERVATIONS_H_
