// ReplicaApplier is the part of a Replica that runs on its applier: the state machine, and the
// callers that wait for an index to be applied. Its work may block on the disk.
//
// Threads: unless it says otherwise, a method may be called on any thread and posts one task to the
// applier, so the calls of the worker take effect in their order. The task keeps the replica alive,
// and posts its results to the worker.
#ifndef RINGLEADER_REPLICATION_REPLICA_REPLICA_APPLIER_H_
#define RINGLEADER_REPLICATION_REPLICA_REPLICA_APPLIER_H_

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "absl/functional/any_invocable.h"
#include "replication/state_machine.h"

namespace ringleader::replication {

class Replica;

class ReplicaApplier {
 public:
  using Done = absl::AnyInvocable<void(const absl::Status&)>;
  using Captured = absl::AnyInvocable<void(absl::StatusOr<AppliedState>)>;

  // `machine` is null if the replica waits for a snapshot.
  ReplicaApplier(Replica& replica, std::unique_ptr<StateMachine> machine)
      : replica_(replica),
        machine_(std::move(machine)),
        applied_(machine_ == nullptr ? 0 : machine_->applied().last.index) {}

  // An error in these two stops the applier and fails the replica.
  void Apply(std::vector<Entry> entries);
  void Install(const SnapshotMeta& meta);
  void LeadershipBegan(Term term, const Instant& quiet_since);
  void LeadershipEnded(Term term);
  // Ends the leadership of `term` unless it is 0, fails the waiting callers with `why`, and
  // destroys the state machine.
  void Close(const absl::Status& why, Term term);
  // Drops the state machine and the callbacks at once. The executors must be stopped.
  void Discard();

  // Reports the durable index, if there is a state, and the size of a snapshot.
  void Measure(std::function<void(std::optional<Index>, uint64_t)> on_worker);
  // Flushes the state if `is_wanted`, and reports whether it was flushed.
  void FlushIf(bool is_wanted, std::function<void(bool)> on_worker);

  // Replica has the contracts of these.
  void WhenApplied(Index index, Done ready);
  void FlushAndCompact();
  void ReleaseLog(Index index);
  void StateDamaged(const absl::Status& why);
  void Capture(const std::string& directory, Captured done);  // is called on the applier

 private:
  template <typename Function>
  void OnApplier(Function task);
  template <typename Function>
  void OnWorker(Function task);
  absl::Status OpenSnapshot(const SnapshotMeta& meta);
  void PollCapture(const std::string& directory, Index index_min, int polls_left, Captured done);
  void PollCongestion();
  void ReleaseWaiting();
  void Stop(const absl::Status& why);

  Replica& replica_;
  std::atomic<bool> is_flush_posted_ = false;
  std::atomic<bool> is_release_posted_ = false;

  // These belong to the applier.
  std::unique_ptr<StateMachine> machine_;  // null while a snapshot is awaited, and once stopped
  Index applied_;
  std::multimap<Index, Done> waiting_;
  bool is_congested_ = false;
  absl::Status stopped_;
};

}  // namespace ringleader::replication

#endif  // RINGLEADER_REPLICATION_REPLICA_REPLICA_APPLIER_H_
