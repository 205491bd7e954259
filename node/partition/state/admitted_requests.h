// AdmittedRequests counts the requests that one replica has accepted and not answered, against the
// limits of the partition and the node (admission.h). Every admitted request must be answered
// through this class exactly once.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_STATE_ADMITTED_REQUESTS_H_
#define RINGLEADER_NODE_PARTITION_STATE_ADMITTED_REQUESTS_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "common/flow/deadline.h"
#include "node/partition/state/partition_place.h"
#include "node/partition/state/partition_state.h"
#include "node/partition/state/request_stages.h"

namespace ringleader {

class WaiterTable;

using SessionSequence = std::pair<uint64_t, uint64_t>;

// A caller that waits for a response, and the bytes that admission counted for it.
struct Waiter {
  uint64_t id = 0;
  uint64_t bytes = 0;
  absl::AnyInvocable<void(data::v1::Response&&)> respond;
  std::optional<Instant> received = {};  // none: its response gets no timing
  RequestStages stages = {};
  uint64_t table = 0;  // 0: a gateway names the subject
  std::unique_ptr<data::v1::Timing> details = nullptr;
};

// An admitted request that has not been evaluated.
struct WaitingRequest {
  PendingRequest pending;
  uint64_t bytes = 0;
  std::vector<Waiter> copies = {};  // further attempts of the same write
  bool is_expiry = false;           // valid only under exactly the schema version that it names
  std::optional<Instant> locked_out = {};  // when it began to wait for a transaction's lock
  bool waits_briefly = false;              // a transaction waits for less time than a write
  // A step whose transaction holds locks elsewhere waits only briefly for cache holders.
  enum class LeaseWait : uint8_t { kFull, kBrief, kOver };
  LeaseWait lease_wait = LeaseWait::kFull;
  std::shared_ptr<void> reservation = {};  // keeps a parked write's keys from being leased
  uint32_t slice = 0;  // of the token by which its copies are routed (CallReceipt::slice)
  RequestStages stages = {};
  std::unique_ptr<data::v1::Timing> details =
      nullptr;  // the subject and holder of a long wait for a lease

  void Enter(RequestStages::Stage stage, const Instant& now) {
    stages.Enter(stage, pending.received, now);
  }

  SessionSequence sequence() const {
    return {pending.request.session().session(), pending.request.session().sequence()};
  }
  // Moves the callers of this request and of its copies out.
  std::vector<Waiter> TakeWaiters();
};

// An evaluated write. Repeated attempts of the write share it.
struct WriteOutcome {
  std::vector<Waiter> waiters;
  data::v1::Response response;
  SessionSequence sequence{0, 0};
  std::optional<CallAttempt> call = {};
  uint32_t slice = 0;           // of its receipt
  bool changes = true;          // the response gets the log index as its item version
  bool awaits_indexes = false;  // the response waits for the delivery of all earlier changes
  // Receives the response too. It is called in the middle of other work, so it may only post tasks.
  absl::AnyInvocable<void(const data::v1::Response&)> observer = nullptr;
  std::string index_collections = {};  // of a delivery: their keys, concatenated
};

class AdmittedRequests {
 public:
  AdmittedRequests(const PartitionPlace& place, PartitionState& state)
      : place_(place), state_(state) {}

  // Counts the request and sets `bytes`. Returns false, and counts nothing, if a limit is reached.
  bool Admit(const PendingRequest& pending, bool is_write, uint64_t* bytes);
  // Counts the item of a response that has to wait. Returns false if a limit is reached.
  bool AdmitAnswer(const data::v1::Response& response, WaitingRequest* waiting);

  void AnswerWaiting(WaitingRequest& waiting, data::v1::Response response);
  void AnswerAll(WriteOutcome& outcome, const data::v1::Response& response);

  bool TakesWrites() { return place_.admission.disk_fit() && state_.store().failure().ok(); }
  // Writes that free space (space_balance.h), and the work that follows from accepted writes, may
  // use most of the reserve of free space.
  bool TakesDeletes() {
    return (place_.admission.disk_fit() || place_.admission.has_reserve()) &&
           state_.store().failure().ok();
  }
  // The end of a transaction may use all space, because its locks block reads and deletions.
  bool EndsTransactions();
  // Answers an admitted write for which the disk has no room.
  void RefuseForSpace(WaitingRequest& waiting);
  // Returns the response for a write that was not admitted.
  data::v1::Response NoWrites();
  // Returns a RESOURCE_EXHAUSTED response with the usual retry delay.
  data::v1::Response Throttled(absl::string_view message) const;
  bool IsPastItsTime(const PendingRequest& pending) const {
    return TimeLeft(pending) <= Duration(0);
  }
  Duration TimeLeft(const PendingRequest& pending) const;

  uint64_t size() const { return admitted_requests_; }

 private:
  void Answer(Waiter& waiter, data::v1::Response&& response);
  void AddTiming(Waiter& waiter, data::v1::Response& response) const;

  const PartitionPlace& place_;
  PartitionState& state_;
  uint64_t admitted_requests_ = 0;
  uint64_t admitted_bytes_ = 0;
};

// The parts of a replica that its other components use. The Partition owns them and destroys them
// last. Only a leader's components have `waiters` of their own term.
struct ReplicaContext {
  const PartitionPlace& place;
  replication::GroupId group = 0;
  PartitionState& state;
  AdmittedRequests& requests;
  WaiterTable& waiters;

  Instant Now() const { return place.store.clock.Now(); }
  // Return the bounds of the time of day (checked_time.h). Both fall back on the node's own clock.
  int64_t EarliestMicros() const;
  int64_t LatestMicros() const;
  // Returns the limits that meter `request`, or null if it is free.
  CapacityLimits* CapacityOf(const data::v1::Request& request) const {
    return place.capacity != nullptr && place.capacity->is_active() && !request.unmetered()
               ? place.capacity
               : nullptr;
  }
  // Returns a WRONG_ROUTE response that names the leader, if `replica` knows it.
  data::v1::Response WrongRoute(const ReplicaPointer& replica) const;
};

// Answers a request that was not admitted.
void RefuseRequest(PendingRequest& pending, data::v1::Response response);
flow::Deadline DeadlineOf(const PendingRequest& pending);
data::v1::Response PastItsTime();

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_ADMITTED_REQUESTS_H_
