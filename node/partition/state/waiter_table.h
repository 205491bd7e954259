// WaiterTable holds the admitted requests that something blocks, by reason and key
// (docs/overload.md). It times their stages, counts them for the node's metric, and ends their
// waits. Its callers only decide what blocks a request, and what happens to it afterwards.
//
// A replica has one table for its reads. Each term's leader has another for its writes, because
// their conditions point into that leader.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_STATE_WAITER_TABLE_H_
#define RINGLEADER_NODE_PARTITION_STATE_WAITER_TABLE_H_

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/partition/state/admitted_requests.h"

namespace ringleader {

enum class WaitReason : uint8_t {
  // Writes wait for these.
  kPipeline,     // room in the pipeline; the key is empty
  kLease,        // the holders of a key's leases
  kLock,         // a transaction's lock on the key
  kReservation,  // an older transaction or update that has reserved the key
  kHold,         // the readers that hold its prefix; the key is empty
  kAttempt,      // the running attempt of the transaction with this id
  // Reads wait for these.
  kReadLock,         // the write locks on their items; the key is empty
  kReadReservation,  // the keys that they reserve; the key sorts by the transaction's age
};

struct BlockedRequest {
  WaitingRequest request;
  // The wait ends after this time, at the request's deadline, or when `is_blocked` returns false.
  // That function must not change the table.
  Duration limit = Duration::max();
  std::function<bool()> is_blocked = nullptr;  // null: only Wake or the time ends the wait
  bool shares = false;                         // it only checks the locked item
  bool by_failover = false;                    // an earlier leader granted the leases
  // The table sets these.
  Instant since = {};
  bool has_given_up = false;  // Expire has ended the wait although the request is still blocked
};

class WaiterTable {
 public:
  using Queue = std::deque<BlockedRequest>;

  // Both outlive it.
  WaiterTable(const PartitionPlace& place, AdmittedRequests& requests)
      : place_(place), requests_(requests) {}
  // The table must be empty.
  ~WaiterTable();
  WaiterTable(const WaiterTable&) = delete;
  WaiterTable& operator=(const WaiterTable&) = delete;

  // Returns false if a write must be refused instead of waiting for the leases of `key`. Admission
  // bounds the other waits.
  bool HasRoomForLease(const std::string& key, const WaitingRequest& waiting) const;
  void Wait(WaitReason reason, const std::string& key, BlockedRequest blocked);
  // Merges a retry into the attempt of the same write that waits under `key`, which must exist.
  void Join(WaitReason reason, const std::string& key, WaitingRequest retry);

  // Removes and returns the key's oldest request, if it has one.
  std::optional<BlockedRequest> WakeFirst(WaitReason reason, const std::string& key);
  // Removes and returns the key's requests, oldest first.
  Queue Wake(WaitReason reason, const std::string& key);
  // Removes and returns the requests whose wait has ended, of one key or else of all in their
  // order. Meanwhile, Find shows only those earlier requests of a key that go on waiting.
  std::vector<BlockedRequest> Expire(WaitReason reason, const std::string* key = nullptr);
  // Answers all requests with `why`.
  void Drop(const data::v1::Response& why);

  bool Has(WaitReason reason) const { return !Of(reason).queues.empty(); }
  // Returns null or a queue that is not empty.
  const Queue* Find(WaitReason reason, const std::string& key) const;

 private:
  struct Section {
    std::map<std::string, Queue> queues;
    uint64_t bytes = 0;
  };

  Section& Of(WaitReason reason) { return sections_[static_cast<size_t>(reason)]; }
  const Section& Of(WaitReason reason) const { return sections_[static_cast<size_t>(reason)]; }
  void Uncount(WaitReason reason, const BlockedRequest& blocked);

  const PartitionPlace& place_;
  AdmittedRequests& requests_;
  std::array<Section, static_cast<size_t>(WaitReason::kReadReservation) + 1> sections_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_WAITER_TABLE_H_
