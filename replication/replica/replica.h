// One replica at work: the Raft core with its log, its state machine, its peers and its clients.
//
// Threads. A replica lives on two executors and has a small part that everybody may read:
//   worker    the core and everything it decides; a turn takes inputs, then carries the effects
//   out. Never
//             waits: the log answers by message, applying happens elsewhere.
//   applier   the state machine, which only ReplicaApplier can reach.
//   view_     under its mutex: who leads, until when, how far is committed: for reads on any
//   thread.
//
// A write:  client -> applier (evaluate) -> worker (propose) -> log writer and transport -> worker
//           (committed) -> applier (apply, answer).
// A read:   any thread takes a read index, from the lease at once or from a quorum round; the
// applier answers
//           when it has applied that far.
//
// Invariants
//   1. view_.commit covers an entry before its application is posted: a read that starts after a
//   write
//      was answered finds a commit index at or above it.
//   2. view_ loses the lease before any message that could make another leader is sent.
//   3. Tasks reach the applier in the order the worker decided them: apply, leadership, install.
#ifndef RINGLEADER_REPLICATION_REPLICA_REPLICA_H_
#define RINGLEADER_REPLICATION_REPLICA_REPLICA_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "common/base/mutex.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "replication/counters.h"
#include "replication/lease/lease.h"
#include "replication/lease/promise_length.h"
#include "replication/lease/promise_record.h"
#include "replication/log/log.h"
#include "replication/log/log_writer.h"
#include "replication/raft/core.h"
#include "replication/replica/catch_up.h"
#include "replication/replica/prompt_follower.h"
#include "replication/replica/repair_tracker.h"
#include "replication/replica/replica_applier.h"
#include "replication/replica/replica_options.h"
#include "replication/replica/retention.h"
#include "replication/state_machine.h"
#include "replication/transport/transport.h"

namespace ringleader::replication {

class Refills;

// Where a replica's parts run and what they use. Everything outlives the replica's executors'
// tasks.
struct ReplicaPlace {
  Executor& worker;
  Executor& applier;
  Executor& files;  // reads old entries, moves snapshots
  Log& log;
  LogWriter& writer;
  Transport& transport;
  FileSystem& file_system;
  Clock& clock;
  const PromiseRecord& promises;
  const PromiseLengths& promise_lengths;
  StateMachineFactory& factory;
  class SnapshotSender& snapshots;
  ReplicationCounters& counters;
  const ReplicaOptions& options;
  const std::atomic<bool>& sends_releases;  // see Runtime::EnableReleases
  // Sends what the worker's turns have queued, once, behind the tasks that wait now: so that turns
  // of many groups share a frame. On the worker.
  std::function<void()> flush_soon;
  // Told on the worker, once, when a replica has stopped because of an error.
  std::function<void(GroupId, const absl::Status&)> on_failed;
};

// What anybody may know of a replica, as of its last turn.
struct ReplicaView {
  Role role = Role::kFollower;
  Term term = 0;
  Member leader;         // 0, 0: unknown
  bool serving = false;  // leads and has applied its own first entry
  bool lease_allowed = false;
  Instant lease_from;  // meaningful if lease_allowed and has_lease, as is the next
  Duration lease_length{0};
  bool has_lease = false;
  Index commit = 0;
  Index applied = 0;
  Index last = 0;
  Index base = 0;
  Configuration configuration;
  Index configuration_index = 0;
  ReplicaId transferee = 0;
  // A leader's, as of its last tick: the replicas that answer, lack at most kCaughtUpEntries of the
  // entries that it sends them, and have all that were committed kCaughtUpTicks ago.
  std::vector<ReplicaId> caught_up;
  bool has_caught_up = false;  // this replica, at some time since it was opened
  bool rebuilding = false;     // waits for a snapshot to replace state that was lost
  // Its group counts on it as a voter, and it has no log: no snapshot fills it (Core::unfillable).
  bool unfillable = false;
  bool is_forgetful = false;  // Core::is_forgetful
  // Its log lacks entries that it once acknowledged (Core::promised): it can't lead, and votes only
  // for those who have them.
  bool lost_end = false;
  bool is_checked = true;  // Core::is_checked
  bool stands = false;     // its applier has done nothing for long: it leads nothing (WatchDisks)
  absl::Status failure;    // not OK: poisoned; it does nothing any more
  // While it is rebuilding: why its state could not be opened.
  absl::Status state_failure;
};

// Returns the failure of a replica whose committed entries a leader contradicts.
absl::Status ForkedHistory();

// What became of the directory that a snapshot was staged in.
enum class StagedFate : uint8_t {
  kInstalled,
  kRefused,  // the log does not name it and never will
  kUnknown,  // the replica was closed while the record that names it was on its way to the log
};

class Replica : public std::enable_shared_from_this<Replica> {
 public:
  // Where a proposal stands in the log once it is accepted; says nothing of its outcome.
  using Proposed = absl::AnyInvocable<void(absl::StatusOr<LogPosition>)>;
  using Done = absl::AnyInvocable<void(const absl::Status&)>;
  using ReadReady = absl::AnyInvocable<void(absl::StatusOr<Index>)>;

  struct OpenMode {
    bool restarted = true;  // it may have run before
    // Since when certainly nobody has acted as this replica; none: since it is opened.
    std::optional<Instant> away_since;
    // Not empty: its state can't be trusted. The directory takes this name and the replica waits
    // for a snapshot without.
    absl::string_view set_aside;
    // If its state is not whole, what was set aside as kDistrusted takes its place again.
    bool take_back = false;
    // If the log holds this entry, which is known to be committed, Open applies the log up to it.
    LogPosition committed = {};
    // A term and the replica that is known to have led it.
    std::pair<Term, ReplicaId> known_leader = {};
    // A directory with the state at `replacement_index`. It takes the place of the replica's own,
    // if the log still continues it.
    std::string replacement = {};
    Index replacement_index = 0;
  };
  // Kept until the replica has state again.
  static constexpr absl::string_view kDistrusted = "distrusted";
  // Differs from what most others hold. Kept for a while as evidence: that most others have
  // something else does not prove it wrong (DESIGN section 7).
  static constexpr absl::string_view kQuarantined = "quarantined";

  // `state` is what Log::Group said. Opens the state machine
  // (which may block): called on the applier, or before the executors run. An error means that this
  // node can't host the replica as it is.
  static absl::StatusOr<std::shared_ptr<Replica>> Open(const ReplicaPlace& place,
                                                       const GroupState& state,
                                                       const std::string& directory, OpenMode mode,
                                                       Random random);

  // Prepares a closed replica for a forced recovery. If its state is ahead of its shortened log,
  // the log starts again after that state. Called on the applier.
  static absl::Status ExtendLogToState(const ReplicaPlace& place, const GroupState& state,
                                       const std::string& directory);

  ~Replica();

  GroupId group() const { return group_; }
  ReplicaId id() const { return id_; }
  Executor& applier() const { return place_.applier; }
  // Runs on the worker, for what is under "the runtime, on the worker".
  void PostToWorker(Task task) { place_.worker.Post(std::move(task)); }

  // --- Any thread -----------------------------------------------------------------------------

  ReplicaView view() const;
  // See Core::IsInTouch.
  bool is_in_touch() const { return is_in_touch_.load(std::memory_order_relaxed); }

  // The index that a linearizable read starting now must wait for, if this replica leads and its
  // lease holds now. FAILED_PRECONDITION: it does not lead; UNAVAILABLE: no lease at this moment:
  // ask QuorumRead.
  absl::StatusOr<Index> LeaseRead() const;
  // When the newest round of heartbeats of this term that a quorum has answered was sent: until a
  // lease term after that nobody else can have waited one out (StateMachine::LeadershipBegan).
  // None: this replica does not lead in `term`, or is about to give leadership away, or the next
  // process here would not know that it confirmed anything.
  std::optional<Instant> ConfirmedRound(Term term) const;
  // The same by a round of heartbeats; `ready` runs on the applier.
  void QuorumRead(ReadReady ready);
  // Runs `ready` on the applier once `index` is applied; or with an error, when the replica stops.
  void WhenApplied(Index index, Done ready) { applier_.WhenApplied(index, std::move(ready)); }

  // Appends one entry per payload if this replica still leads in `term`, in order and at
  // consecutive indexes; `proposed` runs on the applier with the first position, before any of them
  // is applied. Errors as Core::Propose; ABORTED: the term is over. Proposals wait, in order, while
  // a member that writes have outrun catches up (refills.h).
  void Propose(Term term, std::vector<Payload> payloads, Proposed proposed);

  // Change of members, and transfer; `done` runs on the worker when it has begun, not when it is
  // complete. `version`: of the configuration that the change was made for; FAILED_PRECONDITION if
  // that is not in force any more (DESIGN section 11, rule 20). None: it suits any.
  void ChangeMembers(std::vector<Member> voters, std::vector<Member> learners, Proposed proposed,
                     std::optional<uint64_t> version = std::nullopt);
  void Transfer(ReplicaId to, Done done);
  // Starts a pre-vote now, unless a leader is known or an election is under way.
  void Campaign();
  // Applies the committed entries that a follower would otherwise gather until its next tick.
  void ApplyGathered();

  // Makes the state durable and lets the log drop what it has covered. Thread-safe, and does
  // nothing while it is under way.
  void FlushAndCompact() { applier_.FlushAndCompact(); }
  // Takes one step towards dropping the log through `index`, without waiting for a flush.
  void ReleaseLog(Index index) { applier_.ReleaseLog(index); }

  // --- The runtime, on the worker --------------------------------------------------------------

  // For who checks invariants, between two turns.
  const Core& core() const { return core_; }
  void Step(NodeId from, Message message);
  void Tick(const Instant& now);
  // Returns true if it has sent, received or applied entries in the last few ticks.
  bool is_busy() const { return ticks_ < busy_until_; }
  void LimitBuffers(uint64_t bytes) { core_.LimitBuffers(bytes); }
  void Unreachable(NodeId node);
  // See Core::SetChecked.
  void SetChecked(bool is_checked);
  // The only voter need not wait for a timeout.
  void CampaignIfAlone();
  // The data of a snapshot is complete in the directory of `message.snapshot.generation`. Only what
  // is refused may be removed: of an unknown one the next opening decides, by what the log says.
  void SnapshotStaged(Message message, absl::AnyInvocable<void(StagedFate)> decided);
  // See Core::NoteRefusedSnapshot.
  void SnapshotRefused();
  void SnapshotReported(ReplicaId to, absl::StatusOr<Index> last);
  // See Refills::SnapshotProgressed.
  void SnapshotProgressed(ReplicaId to, uint64_t write_bytes);
  // The executors are stopped: lets go of every callback, as some hold the replica itself.
  void Discard();
  // No more turns. The state machine is destroyed on the applier.
  void Close(const absl::Status& why);

  // --- The snapshot sender, on the applier -------------------------------------------------------

  // Captures a state that has everything applied so far. `done` runs on the applier.
  using Captured = ReplicaApplier::Captured;
  void Capture(std::string directory, Captured done) {
    applier_.Capture(directory, std::move(done));
  }

  // --- The snapshot sender, on the files executor ------------------------------------------------

  // A captured file, before it is sent (StateMachineFactory::CheckCaptured).
  absl::Status CheckCaptured(absl::string_view path) const {
    return place_.factory.CheckCaptured(path);
  }
  // Its state can't be used any more: it stops as after a failed write, and is opened again. From
  // any thread, unlike the rest here.
  void StateFailed(absl::Status why);
  // The same, unless the state machine records the damage and goes on.
  void StateDamaged(absl::Status why) { applier_.StateDamaged(why); }

  const std::string& directory() const { return directory_; }
  // The directory of one generation of state.
  std::string GenerationDirectory(uint64_t generation) const;
  // A replica without state takes no snapshot from before what its log has compacted: that much was
  // applied here once, so a leader who can commit is about to have it, and the log never goes back.
  Index snapshot_floor() const { return snapshot_floor_; }
  // The leader of this term has offered an older one last; 0: nobody has. Thread-safe.
  void NoteOffer(Term too_old_of) { too_old_of_.store(too_old_of); }
  Term too_old_of() const { return too_old_of_.load(); }
  // On the files executor: the highest generation that has a directory.
  absl::StatusOr<uint64_t> HighestGeneration() const;

 private:
  friend class ReplicaApplier;  // its results arrive as tasks of the worker
  struct Opened;
  struct Proposal {
    Term term = 0;
    std::vector<Payload> payloads;
    Proposed proposed;
  };

  static constexpr size_t kCaughtUpTicks = 20;
  static constexpr uint32_t kBusyTicks = 10;

  Replica(const ReplicaPlace& place, const GroupState& state, const std::string& directory,
          Opened opened, Random random);

  // These run on the worker.
  bool ProvesFork(const Message& message) const;
  void ProposeWaiting();
  void Turn();
  void TurnAndSend();
  void CarryOut(Effects effects);
  void Withdraw(const Effects& effects);
  void Persist(Effects& effects);
  void SubmitPending();
  void SendAll(Effects& effects);
  void SendMessage(const Message& message);
  bool MayWait(const Message& message);
  void TellQuiet(const Message& vote, NodeId node);
  void SendHeartbeats(const HeartbeatRound& round);
  Duration LeaseOf(uint64_t promised_us) const;
  Instant QuietSince(const Instant& now) const;
  void Fetch(const FetchRequest& request);
  void NoteUnreadable(Index index, const absl::Status& why);
  void HandOut(Effects& effects);
  void HandOutEntries();
  void InstallDurable(SnapshotMeta meta);
  void Installed(const LogPosition& last);
  void AppliedTo(Index index, uint64_t bytes);
  void UpdateView();
  void NoteLeadership();
  void NoteCaughtUp();
  void AskApplier(const Instant& now);
  bool ApplierStands(const Instant& now) const;
  void WatchDisks(const Instant& now);
  void CompactTo(Index durable);
  void FindNeededHistory();
  void Flushed(const absl::Status& status, Index durable);
  void SetCongested(bool is_congested);
  void NoteBusy() { busy_until_ = ticks_ + kBusyTicks; }
  void Fail(const absl::Status& why);
  NodeId NodeOf(ReplicaId replica) const;

  const ReplicaPlace place_;
  const GroupId group_;
  const ReplicaId id_;
  const std::string directory_;

  // The worker's.
  Core core_;
  RepairTracker repairs_;
  RoundTimes rounds_;
  std::pair<Term, ReplicaId> known_leader_;  // the newest
  // No leader's round that this replica confirmed, its own included, was sent later.
  Instant confirmed_at_;
  // The same of a quorum's voters and every leader before this one, when it was elected.
  Term quiet_term_ = 0;
  Instant quiet_since_;
  bool turning_ = false;
  bool giving_up_ = false;  // it may have to be opened again for an entry that can't be read
  Index unreadable_ = 0;    // the entry that was told of last
  bool closed_ = false;
  Term serving_term_ = 0;  // told the state machine of; 0: of none
  uint64_t ticks_ = 0;
  bool hold_heartbeats_ = false;
  std::optional<Instant> applier_owes_;  // an answer, and has shown no progress since
  bool applier_moved_ = false;
  std::map<ReplicaId, NodeId> heard_from_;  // for replicas that no configuration names
  std::deque<std::pair<uint64_t, GroupWrite>> unsubmitted_;  // the log's queue was full
  std::map<uint64_t, SnapshotMeta> installing_;              // by persist batch
  std::map<uint64_t, ReadReady> reads_;                      // by the core's number
  absl::AnyInvocable<void(StagedFate)> snapshot_decided_;    // set while one is being installed
  const Index snapshot_floor_;
  std::atomic<Term> too_old_of_{0};
  Retention retention_{place_.options.retain_bytes};
  std::unique_ptr<Refills> refills_;
  PromptFollower prompt_{place_.options.late_append_wait};
  std::deque<Proposal> proposals_;
  Index compacted_ = 0;  // the live log; the core's base is lower while there is history
  uint64_t snapshot_bytes_ = 0;
  CatchUp catch_up_;
  std::array<Index, kCaughtUpTicks> recent_commits_{};  // by tick
  uint64_t busy_until_ = 0;
  // Committed and not with the applier yet: a follower's gather (ReplicaOptions::follower_gather).
  std::vector<Entry> gathered_;
  uint64_t gathered_bytes_ = 0;

  ReplicaApplier applier_;

  std::atomic<bool> is_in_touch_ = false;
  mutable Mutex view_mutex_;
  ReplicaView view_ ABSL_GUARDED_BY(view_mutex_);
};

// Removes every entry of a replica's directory but that of this generation, which is opened or, if
// `installed`, at work, and what is quarantined; what can't be removed is logged. Before it is at
// work, what was distrusted stays. From then on higher generations do: they are newer transfers,
// and one of them may be complete and about to be recorded.
void DeleteOtherGenerations(FileSystem& file_system, const std::string& directory,
                            uint64_t generation, bool installed);

}  // namespace ringleader::replication

#endif  // RINGLEADER_REPLICATION_REPLICA_REPLICA_H_
