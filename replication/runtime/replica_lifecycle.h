// ReplicaLifecycle is the state of one group's replica in this process. It decides and does no I/O;
// ReplicaHost does the work of each state. replication/raft.md has the diagram.
//
// Invariants
//   1. One change runs at a time. It begins in a settled state, and only its own steps move the
//      state until that is settled again. Other changes are refused meanwhile.
//   2. kDestroying never leads to kOpening, so no replica is opened behind its tombstone (rule 15).
//
// Not thread-safe.
#ifndef RINGLEADER_REPLICATION_RUNTIME_REPLICA_LIFECYCLE_H_
#define RINGLEADER_REPLICATION_RUNTIME_REPLICA_LIFECYCLE_H_

#include <memory>
#include <optional>
#include <utility>

#include "replication/replica/replica.h"
#include "replication/runtime/runtime_options.h"

namespace ringleader::replication {

class ReplicaLifecycle {
 public:
  enum class State : uint8_t {
    kAbsent,      // settled: the log has no record of the group, or a tombstone
    kOpen,        // settled: the replica runs
    kClosed,      // settled: the replica is banned, or its log is unreliable
    kCreating,    // the log is recording a new replica, or the promotion of a stub
    kOpening,     // the replica's log and state are being loaded
    kClosing,     // the replica has failed or was ordered to reopen, and is stopping
    kWaiting,     // the replica is closed until a timer makes the next attempt to open it
    kRecovering,  // the replica is closed, and is becoming its group's only voter
    kDestroying,  // the replica is closed, its tombstone is written, and then its files are removed
  };

  explicit ReplicaLifecycle(const RuntimeOptions& options) : options_(options) {}

  static bool Allows(State from, State to);
  // Makes a transition, and ends the process if it is not allowed. `why` becomes the damage.
  void MoveTo(State next, const absl::Status& why = absl::OkStatus());
  // Begins a change. Returns false if the state is not settled or does not lead to `next`.
  bool Begin(State next, const absl::Status& why = absl::OkStatus());

  // Keeps an order to destroy the replica until the wait ends. Returns false, and leaves `done`
  // untouched, unless the state is kWaiting and no such order is kept yet.
  bool DeferDestruction(Replica::Done& done);
  // Moves to kDestroying and returns the order if one was kept. Otherwise moves to kOpening.
  Replica::Done Resume();

  // Records a failure. Returns true if the replica's state must be set aside as distrusted.
  bool NoteFailure(const absl::Status& why, const Instant& now);
  // Records that the group has no intact replica, so that this one's state is not set aside.
  void NoteNeeded(const Instant& now) { needed_at_ = now; }
  bool IsNeeded(const Instant& now) const { return IsRecent(needed_at_, now); }
  // Is called periodically for an open replica. Returns true if it has been rebuilding for so long
  // without a leader that can send a snapshot that it must try its distrusted state again.
  bool ShouldTakeBack(bool is_rebuilding, bool has_source, const Instant& now);

  State state() const { return state_; }
  // Returns the reason for which the replica was last closed. kOpen and kDestroying reset it.
  const absl::Status& damage() const { return damage_; }

  std::shared_ptr<Replica> replica;  // null from the moment at which a change closes it
  bool was_only_voter = false;       // when it last failed
  bool is_expected = false;          // ReplicaHost::Expect
  bool has_waiting_plan = false;     // a creation waits for another change to end

 private:
  struct Rebuilding {
    Instant since;  // the replica has had no source, or has been intact again
    int attempts = 0;
    bool is_intact = false;
  };

  bool IsRecent(const std::optional<Instant>& time, const Instant& now) const {
    return time.has_value() && WaiterElapsed(*time, now) < options_.distrust_within;
  }

  const RuntimeOptions& options_;
  State state_ = State::kAbsent;
  absl::Status damage_;
  Replica::Done deferred_destruction_;
  std::optional<Instant> damaged_at_;
  std::optional<Instant> needed_at_;
  std::optional<Rebuilding> rebuilding_;
};

}  // namespace ringleader::replication

#endif  // RINGLEADER_REPLICATION_RUNTIME_REPLICA_LIFECYCLE_H_
