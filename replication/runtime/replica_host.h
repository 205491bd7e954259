// ReplicaHost creates, opens, closes and destroys the replicas of one process. Each group has a
// ReplicaLifecycle, whose state says which of these changes is under way.
//
// A replica arrives in one of two ways. Create makes an initial voter from a plan, which is durable
// before the replica acts and cannot be used twice. A leader's message for an unknown replica makes
// a stub: a learner without state that can only wait for a snapshot. A tombstone in the log keeps a
// destroyed replica from returning either way (rules 11 and 15).
//
// Thread-safe. An order starts on the files executor, where its `done` also runs. A replica is
// closed on its worker and then on its applier, and is opened on its applier.
#ifndef RINGLEADER_REPLICATION_RUNTIME_REPLICA_HOST_H_
#define RINGLEADER_REPLICATION_RUNTIME_REPLICA_HOST_H_

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "common/env/random.h"
#include "replication/runtime/progress_record.h"
#include "replication/runtime/replica_bans.h"
#include "replication/runtime/replica_lifecycle.h"

namespace ringleader::replication {

// The plan of an initial voter. All voters of a group get the same configuration and position.
struct NewGroup {
  GroupId group = 0;
  ReplicaId replica = 0;
  Configuration configuration;
  LogPosition first{.term = 1, .index = 1};  // above the parent's split index for a split's child
  std::string plan;                          // kept in the log: what made this replica
  // A directory from Runtime::StagingDirectory that holds the state at `first`. It is moved into
  // place. Empty: the state starts empty.
  std::string staged_state = {};
  // The caller has durable proof, outside the log, that this replica never existed here. Only then
  // does a log that has lost history accept it.
  bool is_first_attempt = false;
};

// Rebuilds a group from one replica, whose whole readable log becomes committed.
struct ForcedRecovery {
  GroupId group = 0;
  ReplicaId replica = 0;
  Term term = 0;  // both are higher than any that the former members have used
  uint64_t configuration_version = 0;
  ReplicaId ignore_through = 0;  // the highest id of a former member
  std::string command = {};      // if it is not empty, it is committed before anything new
};

class ReplicaHost {
 public:
  using Done = Replica::Done;

  // All of these outlive the host.
  struct Parts {
    const RuntimeOptions& options;
    const RuntimeSeams& seams;
    Log& log;
    LogWriter& writer;
    Executor& files;
    ReplicaBans& bans;
    ReplicationCounters& counters;
    std::function<ReplicaPlace(GroupId)> place_of;
    // Runs on the group's worker, and gives it the replica that gets ticks and messages, or null.
    std::function<void(GroupId, std::shared_ptr<Replica>)> set_running;
  };

  ReplicaHost(Parts parts, Random random) : parts_(std::move(parts)), random_(std::move(random)) {}

  // Opens the replicas in the log. FAILED_PRECONDITION: this build cannot read one of them.
  absl::Status OpenAll(const ProgressRecord& progress, std::optional<Instant> away_since);

  // Makes the replica durable and opens it. A stub is promoted. If another change is under way, one
  // plan waits for its end, and further ones get UNAVAILABLE.
  //   ALREADY_EXISTS       this replica is here, so the plan was executed before
  //   FAILED_PRECONDITION  another replica of the group is here, this one has a tombstone, or the
  //                        log has lost history and cannot tell
  void Create(NewGroup plan, Done done);
  // Creates a stub if `message` shows that a leader counts on an unknown replica.
  void ConsiderLearner(NodeId from, const Message& message);
  // While a group is expected, it gets no stub. That saves a snapshot transfer while the caller
  // stages the state for Create.
  void Expect(GroupId group, bool is_expected);

  // Closes the replica, writes its tombstone once the log has room, and removes its files. In
  // kWaiting, the order is kept and takes the place of the next attempt to open, so a replica that
  // never opens can still free its disk. These refusals are checked on arrival, in this order:
  //   NOT_FOUND            the replica is not here
  //   FAILED_PRECONDITION  `only_if_unfit` is set, and the replica has or gets a log to vote by
  //   UNAVAILABLE          another change, such as that attempt, continues; repeat the order
  void Destroy(GroupId group, ReplicaId replica, bool only_if_unfit, Done done);

  // Closes the replica and opens it in `mode`, as a restart of the process would. Its log, and so
  // its promises, stay. Does nothing if it is not here or another change is under way.
  void Reopen(GroupId group, ReplicaId replica, const absl::Status& why, Replica::OpenMode mode);
  // Handles a replica that has closed itself because of an error. Runs on its worker.
  void Failed(GroupId group, const absl::Status& why);
  // States that the group has no intact replica. For `distrust_within`, no failure sets the state
  // of this one aside.
  void KeepState(GroupId group);

  // Starts to close the replicas that are banned as outdated. Returns true once none is open.
  bool CloseOutdated();
  // Durably ignores the former members of a group that is about to be rebuilt.
  absl::Status FenceFormerMembers(const ForcedRecovery& recovery);
  // Makes an open or banned replica its group's only voter. Does nothing if that has happened or
  // another change is under way. Its view shows the outcome.
  void ForceSoleVoter(ForcedRecovery recovery);

  // Returns the open replica of a group, or null.
  std::shared_ptr<Replica> Find(GroupId group) const;
  std::vector<std::shared_ptr<Replica>> Replicas() const;
  // Returns ReplicaLifecycle::damage of the groups that have any.
  std::map<GroupId, absl::Status> Damaged() const;

  std::string DirectoryOf(GroupId group, ReplicaId replica) const;

 private:
  using State = ReplicaLifecycle::State;

  ReplicaLifecycle& Of(GroupId group) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool Begin(GroupId group, State next, const absl::Status& why = absl::OkStatus());
  void MoveTo(GroupId group, State next, const absl::Status& why = absl::OkStatus());
  std::optional<GroupState> Logged(GroupId group, ReplicaId replica) const;
  bool MustBeReplaced(const GroupState& state) const;
  Executor& ApplierOf(GroupId group) const { return parts_.place_of(group).applier; }
  Random ForkRandom();
  void Write(GroupWrite write, Executor& reply, Done then);
  void Close(GroupId group, const absl::Status& why, Task then);

  absl::StatusOr<std::shared_ptr<Replica>> Load(const GroupState& state, Replica::OpenMode mode,
                                                Random random);
  void Opened(GroupId group, const absl::StatusOr<std::shared_ptr<Replica>>& replica);
  void OpenLater(GroupId group, const absl::Status& why);
  void OpenAgain(GroupId group, const Replica::OpenMode& mode);
  void BanForked(GroupId group);
  void WatchRebuilding();
  void WriteForced(const ForcedRecovery& recovery);

  absl::Status CheckCreation(const NewGroup& plan, bool* is_stub) const;
  void CreateLater(NewGroup plan, Done done);
  absl::Status PlaceStagedState(const NewGroup& plan);
  void PromoteStub(const NewGroup& plan, Done done);
  void WriteCreation(GroupWrite write, bool restarted, Done done);
  void FinishCreation(GroupId group, const absl::Status& status, bool restarted, Done done);

  void WriteTombstone(GroupId group, Done done);
  void RemoveDestroyed();

  const Parts parts_;
  mutable Mutex mutex_;
  Random random_ ABSL_GUARDED_BY(mutex_);
  std::map<GroupId, ReplicaLifecycle> groups_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader::replication

#endif  // RINGLEADER_REPLICATION_RUNTIME_REPLICA_HOST_H_
