#include "replication/runtime/replica_host.h"

#include <algorithm>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/probes/rare_branches.h"
#include "replication/raft/configuration.h"

namespace ringleader::replication {
namespace {

// The generation of a staged state. Generation 0 would make a lost directory look like a new, empty
// group, and low numbers may belong to snapshot transfers that a stub has begun.
constexpr uint64_t kStagedGeneration = 1 << 20;
constexpr int kWatchTicks = 10;

absl::Status OutdatedReplica() {
  return absl::DataLossError(
      "its log has lost its end, it comes from an older copy of the data directory, or its node "
      "was declared lost. It does not vote, and has to be replaced once its group has a leader");
}

// Returns the write with which every initial voter of a group begins.
GroupWrite FirstState(const NewGroup& plan) {
  GroupWrite write{.group = plan.group, .hard_state = HardState{.term = plan.first.term}};
  write.snapshot = SnapshotMeta{.last = plan.first, .configuration = plan.configuration};
  if (!plan.staged_state.empty()) write.snapshot->generation = kStagedGeneration;
  return write;
}

// Returns true if the log has a replica of the group, or a tombstone that forbids `replica`.
bool Excludes(const std::optional<GroupState>& known, ReplicaId replica) {
  return known.has_value() && (!known->destroyed || known->creation.replica >= replica);
}

// Renames the state first, because half of it would look like a state that was lost.
absl::Status RemoveStubData(FileSystem& files, const std::string& directory) {
  const std::string state = JoinPath(directory, "0");
  ASSIGN_OR_RETURN(const bool exists, files.Exists(state));
  if (exists) {
    const std::string aside = JoinPath(directory, Replica::kQuarantined);
    RETURN_IF_ERROR(RemoveRecursively(files, aside));
    RETURN_IF_ERROR(files.Rename(state, aside));
    RETURN_IF_ERROR(files.SyncDirectory(directory));
  }
  return RemoveRecursively(files, directory);
}

// Calls `run` for each number below `count` on up to `threads_max` threads, and waits for them.
void RunInParallel(Threads& threads, size_t threads_max, size_t count,
                   absl::FunctionRef<void(size_t)> run) {
  const size_t threads_count = std::min(count, threads_max);
  if (threads_count <= 1) {
    for (size_t i = 0; i < count; ++i) run(i);
    return;
  }
  Mutex mutex;
  Condition ended;
  size_t left = count;
  std::vector<std::unique_ptr<Executor>> openers(threads_count);
  for (size_t i = 0; i < threads_count; ++i) openers[i] = threads.Start(absl::StrCat("open-", i));
  for (size_t i = 0; i < count; ++i) {
    openers[i % threads_count]->Post([&, i] {
      run(i);
      MutexLock lock(mutex);
      --left;
      ended.NotifyAll();
    });
  }
  MutexLock lock(mutex);
  while (left > 0) ended.Wait(lock);
}

}  // namespace

std::shared_ptr<Replica> ReplicaHost::Find(GroupId group) const {
  MutexLock lock(mutex_);
  const auto found = groups_.find(group);
  return found == groups_.end() ? nullptr : found->second.replica;
}

std::vector<std::shared_ptr<Replica>> ReplicaHost::Replicas() const {
  std::vector<std::shared_ptr<Replica>> all;
  MutexLock lock(mutex_);
  for (const auto& [group, life] : groups_) {
    if (life.replica != nullptr) all.push_back(life.replica);
  }
  return all;
}

std::map<GroupId, absl::Status> ReplicaHost::Damaged() const {
  std::map<GroupId, absl::Status> damaged;
  MutexLock lock(mutex_);
  for (const auto& [group, life] : groups_) {
    if (!life.damage().ok()) damaged[group] = life.damage();
  }
  return damaged;
}

ReplicaLifecycle& ReplicaHost::Of(GroupId group) {
  return groups_.try_emplace(group, parts_.options).first->second;
}

bool ReplicaHost::Begin(GroupId group, State next, const absl::Status& why) {
  MutexLock lock(mutex_);
  return Of(group).Begin(next, why);
}

void ReplicaHost::MoveTo(GroupId group, State next, const absl::Status& why) {
  MutexLock lock(mutex_);
  Of(group).MoveTo(next, why);
}

// Returns nothing unless the log has this very replica, without a tombstone.
std::optional<GroupState> ReplicaHost::Logged(GroupId group, ReplicaId replica) const {
  std::optional<GroupState> known = parts_.log.Group(group);
  if (known.has_value() && (known->destroyed || known->creation.replica != replica)) known.reset();
  return known;
}

bool ReplicaHost::MustBeReplaced(const GroupState& state) const {
  return state.suspect || parts_.bans.IsOutdated(state.group, state.creation.replica);
}

std::string ReplicaHost::DirectoryOf(GroupId group, ReplicaId replica) const {
  return JoinPath(parts_.options.groups_directory(), absl::StrCat(group, ".", replica));
}

Random ReplicaHost::ForkRandom() {
  MutexLock lock(mutex_);
  return random_.Fork();
}

// Runs `then` on `reply` when the write is durable, has failed, or was refused. An empty write is a
// barrier: after it, the log holds everything that a closed replica had submitted.
void ReplicaHost::Write(GroupWrite write, Executor& reply, Done then) {
  const auto shared = std::make_shared<Done>(std::move(then));
  const absl::Status submitted = parts_.writer.Submit(
      {std::move(write)}, reply, [shared](const absl::Status& status) { (*shared)(status); });
  if (!submitted.ok()) reply.Post([shared, submitted] { (*shared)(submitted); });
}

// Closes the group's replica if it is open. `then` runs on the applier after the state machine has
// ended, when the replica submits nothing any more.
void ReplicaHost::Close(GroupId group, const absl::Status& why, Task then) {
  std::shared_ptr<Replica> open;
  {
    MutexLock lock(mutex_);
    open = std::move(Of(group).replica);
  }
  parts_.place_of(group).worker.Post([this, group, why, open, next = std::move(then)]() mutable {
    parts_.set_running(group, nullptr);
    if (open != nullptr) open->Close(why);
    ApplierOf(group).Post(std::move(next));
  });
}

// --- Opening ------------------------------------------------------------------------------------

absl::Status ReplicaHost::OpenAll(const ProgressRecord& progress,
                                  std::optional<Instant> away_since) {
  struct Opening {
    GroupState state;
    Random random;
    absl::StatusOr<std::shared_ptr<Replica>> replica = nullptr;
  };
  std::vector<Opening> openings;
  for (const GroupState& state : parts_.log.Groups()) {
    if (state.destroyed) continue;
    MoveTo(state.group, State::kOpening);
    openings.push_back({state, ForkRandom()});
  }
  RunInParallel(parts_.seams.threads, parts_.options.openers, openings.size(), [&](size_t i) {
    const GroupState& state = openings[i].state;
    LogPosition led = progress.CommittedAtStart(ProgressRecord::LeaderKey(state.group));
    // A log without entries of that leader holds nothing that a second one could contradict.
    if (state.promised.term < led.term) led = {};
    const Replica::OpenMode mode{.away_since = away_since,
                                 .committed = progress.CommittedAtStart(state.group),
                                 .known_leader = {led.term, led.index}};
    openings[i].replica = Load(state, mode, std::move(openings[i].random));
  });
  absl::Status refused;
  for (const auto& [state, random, replica] : openings) {
    if (absl::IsFailedPrecondition(replica.status())) {
      refused = Annotate(replica.status(), DirectoryOf(state.group, state.creation.replica));
      continue;
    }
    if (!replica.ok()) LogError("group ", state.group, ": ", replica.status().ToString());
    Opened(state.group, replica);
  }
  RETURN_IF_ERROR(refused);
  parts_.files.Post([this] { WatchRebuilding(); });
  parts_.files.Post([this] { RemoveDestroyed(); });
  return absl::OkStatus();
}

absl::StatusOr<std::shared_ptr<Replica>> ReplicaHost::Load(const GroupState& state,
                                                           Replica::OpenMode mode, Random random) {
  if (parts_.bans.IsForked(state.group, state.creation.replica)) return ForkedHistory();
  if (parts_.bans.IsOutdated(state.group, state.creation.replica)) return OutdatedReplica();
  return Replica::Open(parts_.place_of(state.group), state,
                       DirectoryOf(state.group, state.creation.replica), std::move(mode),
                       std::move(random));
}

void ReplicaHost::Opened(GroupId group, const absl::StatusOr<std::shared_ptr<Replica>>& replica) {
  if (!replica.ok()) return OpenLater(group, replica.status());
  MutexLock lock(mutex_);
  Of(group).MoveTo(State::kOpen);
  Of(group).replica = *replica;
  // The lock puts this task before that of any change which closes the replica.
  (*replica)->PostToWorker([this, open = *replica] {
    parts_.set_running(open->group(), open);
    open->CampaignIfAlone();
  });
}

// Ends a change that has left the replica closed.
void ReplicaHost::OpenLater(GroupId group, const absl::Status& why) {
  LogWarning("group ", group, ": its replica here is not open: ", why.ToString());
  const auto state = parts_.log.Group(group);
  if (!state.has_value() || state->destroyed || MustBeReplaced(*state) ||
      parts_.bans.IsForked(group, state->creation.replica)) {
    return MoveTo(group, State::kClosed, why);
  }
  Replica::OpenMode mode;
  {
    MutexLock lock(mutex_);
    Of(group).MoveTo(State::kWaiting, why);
    if (Of(group).NoteFailure(why, parts_.seams.clock.Now())) mode.set_aside = Replica::kDistrusted;
  }
  parts_.files.PostAfter(parts_.options.reopen_after,
                         [this, group, mode] { OpenAgain(group, mode); });
}

void ReplicaHost::OpenAgain(GroupId group, const Replica::OpenMode& mode) {
  Done destruction;
  {
    MutexLock lock(mutex_);
    destruction = Of(group).Resume();
  }
  if (destruction != nullptr) {
    RARE_BRANCH("replica: destroyed while it waits to be opened");
    // The state machine may still be ending on the applier.
    return ApplierOf(group).Post([this, group, done = std::move(destruction)]() mutable {
      WriteTombstone(group, std::move(done));
    });
  }
  Write({.group = group}, ApplierOf(group), [this, group, mode](const absl::Status& status) {
    if (absl::IsResourceExhausted(status)) {
      MoveTo(group, State::kWaiting);
      parts_.files.PostAfter(parts_.options.reopen_after,
                             [this, group, mode] { OpenAgain(group, mode); });
    }
    if (!status.ok()) return;  // any other failure of the log ends the process
    LogInfo("group ", group, ": opening its replica again",
            mode.set_aside.empty() ? "" : ", without its state, which is ", mode.set_aside);
    if (!mode.set_aside.empty()) parts_.counters.replicas_rebuilt.Add();
    Opened(group, Load(*parts_.log.Group(group), mode, ForkRandom()));
  });
}

void ReplicaHost::Reopen(GroupId group, ReplicaId replica, const absl::Status& why,
                         Replica::OpenMode mode) {
  parts_.files.Post([this, group, replica, why, how = std::move(mode)] {
    if (!Logged(group, replica).has_value() || !Begin(group, State::kClosing, why)) return;
    LogError("group ", group, " replica ", replica, " is ",
             how.set_aside.empty() ? "opened again: " : "rebuilt from its peers: ", why.ToString());
    Close(group, why, [this, group, how] { OpenAgain(group, how); });
  });
}

void ReplicaHost::Failed(GroupId group, const absl::Status& why) {
  parts_.counters.replicas_failed.Add();
  parts_.set_running(group, nullptr);
  {
    MutexLock lock(mutex_);
    ReplicaLifecycle& life = Of(group);
    // A change that is already closing the replica continues with it.
    if (life.state() != State::kOpen) return;
    life.MoveTo(State::kClosing, why);
    const Configuration members = std::exchange(life.replica, nullptr)->view().configuration;
    life.was_only_voter = members.voters.size() == 1 && !members.joint();
  }
  if (why == ForkedHistory()) return parts_.files.Post([this, group] { BanForked(group); });
  OpenLater(group, why);
}

// The replica stays in kClosing while the ban cannot be written.
void ReplicaHost::BanForked(GroupId group) {
  if (parts_.bans.MarkForked(group, parts_.log.Group(group)->creation.replica).ok())
    return OpenLater(group, ForkedHistory());
  parts_.files.PostAfter(parts_.options.reopen_after, [this, group] { BanForked(group); });
}

void ReplicaHost::KeepState(GroupId group) {
  MutexLock lock(mutex_);
  Of(group).NoteNeeded(parts_.seams.clock.Now());
}

// A replica that waits for a snapshot has no source if its group has no leader, or if the leader
// has no quorum without it and therefore nothing new enough to send.
void ReplicaHost::WatchRebuilding() {
  const Instant now = parts_.seams.clock.Now();
  for (const auto& replica : Replicas()) {
    const ReplicaView view = replica->view();
    bool has_source = view.leader.replica != 0 && replica->too_old_of() != view.term;
    {
      MutexLock lock(mutex_);
      ReplicaLifecycle& life = Of(replica->group());
      // A damaged leader sends no snapshot, and may need the state that was set aside here.
      has_source &= !life.IsNeeded(now) || parts_.counters.snapshots_receiving > 0;
      if (!life.ShouldTakeBack(view.rebuilding, has_source, now)) continue;
    }
    Reopen(replica->group(), replica->id(),
           absl::UnavailableError("no leader can send it a snapshot"), {.take_back = true});
  }
  parts_.files.PostAfter(kWatchTicks * parts_.options.replica.tick_period,
                         [this] { WatchRebuilding(); });
}

// --- Creating -----------------------------------------------------------------------------------

absl::Status ReplicaHost::CheckCreation(const NewGroup& plan, bool* is_stub) const {
  const auto known = parts_.log.Group(plan.group);
  const bool same = known && !known->destroyed && known->creation.replica == plan.replica;
  *is_stub = same && known->is_stub();
  if (same && !*is_stub) return absl::AlreadyExistsError("this replica is here already");
  if (!same && Excludes(known, plan.replica)) {
    return absl::FailedPreconditionError(
        absl::StrCat("group ", plan.group, " has or had replica ", known->creation.replica,
                     " on this node; replica ", plan.replica, " can't be made"));
  }
  if (parts_.log.report().lost_history && !plan.is_first_attempt) {
    return absl::FailedPreconditionError(
        "this node's log has lost history: it takes no voters of new groups any more");
  }
  return absl::OkStatus();
}

void ReplicaHost::Create(NewGroup plan, Done done) {
  parts_.files.Post([this, plan = std::move(plan), done = std::move(done)]() mutable {
    const GroupId group = plan.group;
    bool is_stub = false;
    if (absl::Status status = CheckCreation(plan, &is_stub); !status.ok()) return done(status);
    if (!Begin(group, State::kCreating)) return CreateLater(std::move(plan), std::move(done));
    if (is_stub) {
      Done promote = [this, plan, done = std::move(done)](const absl::Status& status) mutable {
        if (status.ok()) return PromoteStub(plan, std::move(done));
        FinishCreation(plan.group, status, /*restarted=*/true, std::move(done));
      };
      return Close(group, absl::UnavailableError("it becomes a voter of a new group"),
                   [this, group, then = std::move(promote)]() mutable {
                     Write({.group = group}, parts_.files, std::move(then));
                   });
    }
    if (const absl::Status placed = PlaceStagedState(plan); !placed.ok())
      return FinishCreation(group, placed, /*restarted=*/false, std::move(done));
    GroupWrite write = FirstState(plan);
    write.create = GroupCreation{plan.replica, plan.plan};
    WriteCreation(std::move(write), /*restarted=*/false, std::move(done));
  });
}

// A plan is sent only once, and may arrive while its stub is being created.
void ReplicaHost::CreateLater(NewGroup plan, Done done) {
  const auto set_waiting = [this, group = plan.group](bool is_waiting) {
    MutexLock lock(mutex_);
    return std::exchange(Of(group).has_waiting_plan, is_waiting);
  };
  if (set_waiting(true))
    return done(absl::UnavailableError("the group is being created or destroyed"));
  parts_.files.PostAfter(parts_.options.reopen_after, [this, set_waiting, plan = std::move(plan),
                                                       done = std::move(done)]() mutable {
    set_waiting(false);
    Create(std::move(plan), std::move(done));
  });
}

// The state is durable in its place before the log names it.
absl::Status ReplicaHost::PlaceStagedState(const NewGroup& plan) {
  if (plan.staged_state.empty()) return absl::OkStatus();
  FileSystem& files = parts_.seams.file_system;
  const std::string directory = DirectoryOf(plan.group, plan.replica);
  RETURN_IF_ERROR(RemoveRecursively(files, directory));
  RETURN_IF_ERROR(CreateDirectories(files, directory));
  RETURN_IF_ERROR(
      files.Rename(plan.staged_state, JoinPath(directory, absl::StrCat(kStagedGeneration))));
  RETURN_IF_ERROR(files.SyncDirectory(ParentPath(plan.staged_state)));
  return files.SyncDirectory(directory);
}

// A leader's message may arrive before an initial voter's plan. No snapshot may fill that stub,
// because the group counts it as a voter, but the plan may (rule 11). A replica without a
// configuration gives no vote, acknowledgement, confirmation or testimony, except that it tells a
// single voter that it has nothing, and it reveals nothing before the log holds it (rule 7). Once
// the stub is closed and its writes are in the log, it is therefore equal to no record at all. The
// plan's own fence ensures that it is the only one, and a log that has lost history was refused.
void ReplicaHost::PromoteStub(const NewGroup& plan, Done done) {
  const GroupId group = plan.group;
  const GroupState now = *parts_.log.Group(group);
  // A snapshot that names it a learner may have come first.
  if (!now.is_stub())
    return FinishCreation(group, absl::OkStatus(), /*restarted=*/true, std::move(done));
  RARE_BRANCH("replica: a stub becomes a voter");
  LogInfo("group ", group, ": replica ", plan.replica, " becomes the voter it was meant as");
  absl::Status placed = RemoveStubData(parts_.seams.file_system, DirectoryOf(group, plan.replica));
  if (placed.ok()) placed = PlaceStagedState(plan);
  if (!placed.ok()) return FinishCreation(group, placed, /*restarted=*/true, std::move(done));
  GroupWrite write = FirstState(plan);
  write.hard_state->term = std::max(plan.first.term, now.hard_state.term);
  WriteCreation(std::move(write), /*restarted=*/true, std::move(done));
}

void ReplicaHost::Expect(GroupId group, bool is_expected) {
  MutexLock lock(mutex_);
  Of(group).is_expected = is_expected;
}

void ReplicaHost::ConsiderLearner(NodeId from, const Message& message) {
  using enum MessageKind;
  // A single voter in doubt waits for each of its learners, also for one that nothing has reached.
  const bool is_awaited = message.kind == kDoubtQuery && message.lost;
  if (message.kind != kAppend && message.kind != kHeartbeat && message.kind != kSnapshot &&
      !is_awaited)
    return;
  parts_.files.Post([this, from, group = message.group, replica = message.to] {
    if (const auto known = parts_.log.Group(group); Excludes(known, replica)) {
      if (known->destroyed) RARE_BRANCH("replica: a tombstone refuses a message");
      return;
    }
    {
      MutexLock lock(mutex_);
      const auto hosted = static_cast<size_t>(std::ranges::count_if(groups_, [](const auto& each) {
        return each.second.state() != State::kAbsent && each.second.state() != State::kClosed;
      }));
      if (hosted >= parts_.options.replicas_max || Of(group).is_expected) return;
      if (!Of(group).Begin(State::kCreating)) return;
    }
    LogInfo("group ", group, ": node ", from, " counts on replica ", replica,
            " here; it starts as a learner without state");
    RARE_BRANCH("replica: a message makes a learner");
    WriteCreation({.group = group, .create = GroupCreation{replica, ""}}, /*restarted=*/false,
                  [](const absl::Status&) {});
  });
}

void ReplicaHost::WriteCreation(GroupWrite write, bool restarted, Done done) {
  const GroupId group = write.group;
  Write(std::move(write), parts_.files,
        [this, group, restarted, done = std::move(done)](const absl::Status& status) mutable {
          FinishCreation(group, status, restarted, std::move(done));
        });
}

void ReplicaHost::FinishCreation(GroupId group, const absl::Status& status, bool restarted,
                                 Done done) {
  const auto known = parts_.log.Group(group);
  if (!status.ok()) {
    // A stub that was closed for its promotion opens again as a stub.
    known && !known->destroyed ? OpenLater(group, status) : MoveTo(group, State::kAbsent);
    return done(status);
  }
  MoveTo(group, State::kOpening);
  ApplierOf(group).Post([this, state = *known, restarted, done = std::move(done)]() mutable {
    const auto replica = Load(state, {.restarted = restarted}, ForkRandom());
    Opened(state.group, replica);
    parts_.files.Post([then = std::move(done), why = replica.status()]() mutable { then(why); });
  });
}

// --- Destroying ---------------------------------------------------------------------------------

void ReplicaHost::Destroy(GroupId group, ReplicaId replica, bool only_if_unfit, Done done) {
  parts_.files.Post([this, group, replica, only_if_unfit, done = std::move(done)]() mutable {
    const auto known = Logged(group, replica);
    if (!known.has_value()) return done(absl::NotFoundError("this replica is not here"));
    const auto open = Find(group);  // null also while a plan fills it
    if (only_if_unfit && !MustBeReplaced(*known) && (open == nullptr || !open->view().unfillable)) {
      RARE_BRANCH("replica: an order to destroy it spares it");
      return done(absl::FailedPreconditionError("this replica has a log to vote by"));
    }
    {
      MutexLock lock(mutex_);
      if (Of(group).DeferDestruction(done)) return;
    }
    if (!Begin(group, State::kDestroying))
      return done(absl::UnavailableError("the group is being created, destroyed or opened"));
    Close(group, absl::CancelledError("the replica was removed"),
          [this, group, then = std::move(done)]() mutable {
            WriteTombstone(group, std::move(then));
          });
  });
}

// The replica is closed and nothing else would open it, so a refused write is repeated.
void ReplicaHost::WriteTombstone(GroupId group, Done done) {
  RARE_BRANCH("replica: a tombstone is written");
  const std::string directory = DirectoryOf(group, parts_.log.Group(group)->creation.replica);
  Write({.group = group, .destroy = true}, parts_.files,
        [this, group, directory, done = std::move(done)](const absl::Status& status) mutable {
          if (absl::IsResourceExhausted(status)) {
            parts_.files.PostAfter(parts_.options.reopen_after,
                                   [this, group, then = std::move(done)]() mutable {
                                     WriteTombstone(group, std::move(then));
                                   });
            return;
          }
          if (status.ok()) RemoveRecursively(parts_.seams.file_system, directory).IgnoreError();
          MoveTo(group, status.ok() ? State::kAbsent : State::kClosed);
          done(status);
        });
}

// Removes the directories whose removal a crash has interrupted or undone.
void ReplicaHost::RemoveDestroyed() {
  for (const GroupState& state : parts_.log.Groups()) {
    const std::string directory = DirectoryOf(state.group, state.creation.replica);
    if (!state.destroyed || !parts_.seams.file_system.Exists(directory).value_or(false)) continue;
    LogInfo(directory, ": its replica was destroyed; removed");
    const absl::Status removed = RemoveRecursively(parts_.seams.file_system, directory);
    if (!removed.ok()) LogWarning("removing ", directory, ": ", removed.ToString());
  }
}

// --- Disasters ----------------------------------------------------------------------------------

bool ReplicaHost::CloseOutdated() {
  bool is_done = true;
  for (const std::shared_ptr<Replica>& replica : Replicas()) {
    if (!parts_.bans.IsOutdated(replica->group(), replica->id())) continue;
    is_done = false;
    Reopen(replica->group(), replica->id(), OutdatedReplica(), {});
  }
  return is_done;
}

absl::Status ReplicaHost::FenceFormerMembers(const ForcedRecovery& recovery) {
  if (!Logged(recovery.group, recovery.replica).has_value())
    return absl::NotFoundError("this replica is not here");
  return parts_.bans.Fence(recovery.group, recovery.ignore_through, /*reinstates=*/false);
}

void ReplicaHost::ForceSoleVoter(ForcedRecovery recovery) {
  parts_.files.Post([this, forced = std::move(recovery)] {
    const auto known = Logged(forced.group, forced.replica);
    if (!known.has_value() || known->suspect) return;
    const std::shared_ptr<Replica> open = Find(forced.group);
    if (open == nullptr ? !parts_.bans.KeepsClosed(forced.group, forced.replica)
                        : open->view().rebuilding ||
                              open->view().configuration.version >= forced.configuration_version) {
      return;
    }
    const absl::Status why = absl::UnavailableError("its group is being rebuilt from it");
    if (!Begin(forced.group, State::kRecovering, why)) return;
    Close(forced.group, why, [this, forced] {
      Write({.group = forced.group}, ApplierOf(forced.group),
            [this, forced](const absl::Status& status) {
              status.ok() ? WriteForced(forced) : OpenLater(forced.group, status);
            });
    });
  });
}

void ReplicaHost::WriteForced(const ForcedRecovery& recovery) {
  const GroupId group = recovery.group;
  absl::Status prepared;
  if (parts_.bans.IsOutdated(group, recovery.replica)) {
    prepared = Replica::ExtendLogToState(parts_.place_of(group), *parts_.log.Group(group),
                                         DirectoryOf(group, recovery.replica));
  }
  // The fence is durable first, so the replica never meets its former peers again, even if the
  // process ends before the write.
  if (prepared.ok())
    prepared = parts_.bans.Fence(group, recovery.ignore_through, /*reinstates=*/true);
  if (!prepared.ok()) return OpenLater(group, prepared);
  const GroupState state = *parts_.log.Group(group);
  const Term term = std::max({recovery.term, state.hard_state.term + 1, state.promised.term + 1});
  const Configuration alone{.voters = {{recovery.replica, parts_.options.node}},
                            .version = recovery.configuration_version};
  GroupWrite write{.group = group, .hard_state = HardState{.term = term}};
  write.entries.push_back({term, state.intact_last + 1, EntryKind::kConfiguration,
                           std::make_shared<const std::string>(EncodeConfiguration(alone))});
  if (!recovery.command.empty()) {
    write.entries.push_back({term, state.intact_last + 2, EntryKind::kCommand,
                             std::make_shared<const std::string>(recovery.command)});
  }
  LogWarning("group ", group, " is rebuilt from replica ", recovery.replica,
             ", whose log ends at index ", state.intact_last);
  Write(std::move(write), parts_.files, [this, group](const absl::Status& status) {
    status.ok() ? OpenAgain(group, {}) : OpenLater(group, status);
  });
}

}  // namespace ringleader::replication
