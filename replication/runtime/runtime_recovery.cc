// The runtime's part in disasters: it records its progress, keeps outdated replicas closed, and
// rebuilds a group from one replica.
#include <algorithm>
#include <memory>
#include <utility>

#include "common/base/logging.h"
#include "replication/raft/configuration.h"
#include "replication/runtime/runtime.h"

namespace ringleader::replication {
namespace {

constexpr Duration kProgressPeriod = std::chrono::milliseconds(500);

absl::Status OutdatedReplica() {
  return absl::DataLossError(
      "its log has lost its end, it comes from an older copy of the data directory, or its node "
      "was declared lost. It does not vote, and has to be replaced once its group has a leader");
}

}  // namespace

absl::StatusOr<std::shared_ptr<Replica>> Runtime::OpenReplica(const GroupState& state,
                                                              Replica::OpenMode mode,
                                                              Random random) {
  if (bans_.IsForked(state.group, state.creation.replica)) return ForkedHistory();
  if (bans_.IsOutdated(state.group, state.creation.replica)) return OutdatedReplica();
  return Replica::Open(PlaceOf(state.group), state,
                       DirectoryOf(state.group, state.creation.replica), mode, std::move(random));
}

bool Runtime::MustBeReplaced(const GroupState& state) const {
  return state.suspect || bans_.IsOutdated(state.group, state.creation.replica);
}

// The replica is closed, and stays so while the ban cannot be written.
void Runtime::BanForked(GroupId group) {
  {
    MutexLock lock(mutex_);
    damaged_[group] = ForkedHistory();
  }
  if (bans_.MarkForked(group, log_->Group(group)->creation.replica).ok())
    return ReopenLater(group, ForkedHistory());
  files_->PostAfter(options_.reopen_after, [this, group] { BanForked(group); });
}

void Runtime::RecordProgress() {
  SaveProgress();
  files_->PostAfter(kProgressPeriod, [this] { RecordProgress(); });
}

// A failure is not logged, because the log's own writes report a full or broken disk.
void Runtime::SaveProgress() {
  ProgressRecord::Positions committed;
  for (const std::shared_ptr<Replica>& replica : Replicas()) {
    const ReplicaView view = replica->view();
    if (view.leader.replica != 0)
      committed[ProgressRecord::LeaderKey(replica->group())] = {view.term, view.leader.replica};
    const Index applied = view.applied;
    const absl::StatusOr<Term> term = log_->TermAt(replica->group(), applied);
    if (term.ok()) committed[replica->group()] = {*term, applied};
  }
  progress_->Save(committed, progress_min_).IgnoreError();
}

void Runtime::RaiseProgress(uint64_t counter) {
  files_->Post([this, counter] {
    progress_min_ = std::max(counter, progress_->counter()) + 1;
    SaveProgress();
  });
}

absl::Status Runtime::MarkAllOutdated() { return MarkOutdated(log_->Groups()); }

absl::Status Runtime::MarkOutdated(const std::vector<GroupState>& groups) {
  std::map<GroupId, ReplicaId> replicas;
  for (const GroupState& state : groups) {
    if (!state.destroyed) replicas[state.group] = state.creation.replica;
  }
  return bans_.MarkOutdated(replicas);
}

bool Runtime::CloseOutdated() {
  bool is_done = true;
  for (const std::shared_ptr<Replica>& replica : Replicas()) {
    if (!bans_.IsOutdated(replica->group(), replica->id())) continue;
    is_done = false;
    ReopenReplica(replica->group(), replica->id(), OutdatedReplica());
  }
  return is_done;
}

absl::Status Runtime::FenceFormerMembers(const ForcedRecovery& recovery) {
  const auto known = log_->Group(recovery.group);
  if (!known.has_value() || known->destroyed || known->creation.replica != recovery.replica) {
    return absl::NotFoundError("this replica is not here");
  }
  return bans_.Fence(recovery.group, recovery.ignore_through, /*reinstates=*/false);
}

void Runtime::ForceSoleVoter(ForcedRecovery recovery) {
  files_->Post([this, forced = std::move(recovery)] {
    const GroupId group = forced.group;
    const auto known = log_->Group(group);
    if (!known.has_value() || known->destroyed || known->suspect ||
        known->creation.replica != forced.replica)
      return;
    const std::shared_ptr<Replica> open = Find(group);
    if (open == nullptr ? !bans_.KeepsClosed(group, forced.replica)
                        : open->view().rebuilding ||
                              open->view().configuration.version >= forced.configuration_version) {
      return;
    }
    const absl::Status why = absl::UnavailableError("its group is being rebuilt from it");
    {
      MutexLock lock(mutex_);
      if (!changing_.insert(group).second) return;
      damaged_[group] = why;
    }
    // The empty write lands behind everything that the closed replica has submitted.
    Detach(group, why, [this, forced] {
      const absl::Status submitted = writer_->Submit(
          {GroupWrite{.group = forced.group}}, *appliers_[forced.group % appliers_.size()],
          [this, forced](absl::Status status) {
            if (status.ok() && bans_.IsOutdated(forced.group, forced.replica))
              status = Replica::ExtendLogToState(PlaceOf(forced.group), *log_->Group(forced.group),
                                                 DirectoryOf(forced.group, forced.replica));
            status.ok() ? WriteForced(forced) : ReopenLater(forced.group, status);
          });
      if (!submitted.ok()) ReopenLater(forced.group, submitted);
    });
  });
}

// The fence is durable first, so the replica never meets its former peers again, even if the
// process ends before the write.
void Runtime::WriteForced(const ForcedRecovery& recovery) {
  const GroupId group = recovery.group;
  if (const absl::Status fenced = bans_.Fence(group, recovery.ignore_through, /*reinstates=*/true);
      !fenced.ok()) {
    return ReopenLater(group, fenced);
  }
  const GroupState state = *log_->Group(group);
  const Term term = std::max({recovery.term, state.hard_state.term + 1, state.promised.term + 1});
  const Configuration alone{.voters = {{recovery.replica, options_.node}},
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
  const absl::Status submitted =
      writer_->Submit({std::move(write)}, *files_, [this, group](const absl::Status& status) {
        status.ok() ? Reopen(group, {}) : ReopenLater(group, status);
      });
  if (!submitted.ok()) ReopenLater(group, submitted);
}

}  // namespace ringleader::replication
