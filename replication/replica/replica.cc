// The worker's side of a replica: inputs to the core, and its effects carried out.
#include "replication/replica/replica.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "replication/replica/refills.h"

namespace ringleader::replication {
namespace {

// How near to the log's end a follower counts as caught up: what one round trip brings.
constexpr Index kCaughtUpEntries = 1000;
// As much as a follower gathers before it applies.
constexpr uint64_t kGatherBytesMax = 64 << 10;

}  // namespace

absl::Status ForkedHistory() {
  return absl::DataLossError(
      "its group's history has forked: it holds committed writes that the leader lacks. It is kept "
      "unchanged until an operator decides; see `ringctl recover`");
}

Replica::~Replica() = default;

ReplicaView Replica::view() const {
  MutexLock lock(view_mutex_);
  return view_;
}

absl::StatusOr<Index> Replica::LeaseRead() const {
  const Instant now = place_.clock.Now();
  MutexLock lock(view_mutex_);
  if (!view_.serving) return absl::FailedPreconditionError("this replica does not lead");
  if (!view_.lease_allowed || !view_.has_lease ||
      (HolderElapsed(view_.lease_from, now) >= view_.lease_length &&
       !MUTANT("lease-without-end"))) {
    return absl::UnavailableError("no lease at this moment");
  }
  return view_.commit;
}

std::optional<Instant> Replica::ConfirmedRound(Term term) const {
  MutexLock lock(view_mutex_);
  if (!view_.serving || view_.term != term || !view_.lease_allowed || !view_.has_lease) {
    return std::nullopt;
  }
  if (!place_.promises.MayPromise()) {
    place_.counters.promises_withheld.Add();
    return std::nullopt;
  }
  return view_.lease_from;
}

void Replica::QuorumRead(ReadReady ready) {
  place_.worker.Post([self = shared_from_this(), ready = std::move(ready)]() mutable {
    absl::StatusOr<uint64_t> read =
        self->closed_ ? absl::UnavailableError("the replica is stopped") : self->core_.ReadIndex();
    if (read.ok()) {
      self->reads_.emplace(*read, std::move(ready));
    } else {
      self->place_.applier.Post(
          [ready = std::move(ready), why = read.status()]() mutable { ready(why); });
    }
    self->TurnAndSend();
  });
}

void Replica::Propose(Term term, std::vector<Payload> payloads, Proposed proposed) {
  place_.worker.Post([self = shared_from_this(), term, payloads = std::move(payloads),
                      proposed = std::move(proposed)]() mutable {
    self->proposals_.push_back({term, std::move(payloads), std::move(proposed)});
    self->ProposeWaiting();
    self->TurnAndSend();
  });
}

void Replica::ProposeWaiting() {
  for (; !proposals_.empty(); proposals_.pop_front()) {
    auto& [term, payloads, proposed] = proposals_.front();
    absl::StatusOr<LogPosition> position = absl::AbortedError("the term is over");
    const uint64_t count = payloads.size();
    if (!closed_ && core_.role() == Role::kLeader && core_.term() == term) {
      if (!refills_->AdmitsWrite()) {
        RARE_BRANCH("leader: writes wait for a member that they have outrun");
        return;
      }
      for (const Payload& payload : payloads)
        refills_->EntryProposed(payload == nullptr ? 0 : payload->size());
      position = core_.Propose(std::move(payloads));
    }
    ReplicationCounters& counters = place_.counters;
    (position.ok() ? counters.proposals : counters.proposals_refused).Add(count);
    // Before the turn that may hand the entries to the applier: they are answered in this order.
    place_.applier.Post([then = std::move(proposed), position]() mutable { then(position); });
  }
}

void Replica::ChangeMembers(std::vector<Member> voters, std::vector<Member> learners,
                            Proposed proposed, std::optional<uint64_t> version) {
  place_.worker.Post([self = shared_from_this(), voters = std::move(voters),
                      learners = std::move(learners), proposed = std::move(proposed),
                      version]() mutable {
    const bool fits = !version.has_value() || self->core_.configuration().version == *version;
    if (self->closed_) {
      proposed(absl::UnavailableError("the replica is stopped"));
    } else if (!fits) {
      proposed(absl::FailedPreconditionError("the members have changed since"));
    } else {
      proposed(self->core_.ProposeConfiguration(std::move(voters), std::move(learners)));
    }
    self->TurnAndSend();
  });
}

void Replica::Transfer(ReplicaId to, Done done) {
  place_.worker.Post([self = shared_from_this(), to, done = std::move(done)]() mutable {
    done(self->closed_ ? absl::UnavailableError("the replica is stopped")
                       : self->core_.TransferLeadership(to));
    self->TurnAndSend();
  });
}

void Replica::Campaign() {
  place_.worker.Post([self = shared_from_this()] {
    if (self->closed_ || self->core_.leader() != 0 || self->core_.role() == Role::kCandidate)
      return;
    self->core_.Campaign();
    self->TurnAndSend();
  });
}

// A voter that has forgotten its vote can elect a second leader in one term. The entries of the two
// then have equal positions, so the core cannot tell them apart.
bool Replica::ProvesFork(const Message& message) const {
  const bool is_of_leader =
      message.kind == MessageKind::kAppend || message.kind == MessageKind::kHeartbeat;
  return (is_of_leader && message.term == known_leader_.first &&
          message.from != known_leader_.second) ||
         core_.ProvesFork(message);
}

void Replica::Step(NodeId from, Message message) {
  if (closed_) return;
  if (ProvesFork(message)) {
    const auto self = shared_from_this();  // failing drops the runtime's references
    return Fail(ForkedHistory());
  }
  heard_from_[message.from] = from;
  if (message.kind == MessageKind::kRelease) return retention_.AllMembersHave(message.index);
  if (message.kind == MessageKind::kAppend && message.term >= core_.term())
    catch_up_.LeaderHasCommitted(message.commit);
  if (!message.entries.empty()) NoteBusy();
  // It confirms its own rounds, too; and by the one that ends a joint change the next process here
  // has to know how late that was, as it may be the only one who tells the new members' leader.
  if (message.kind == MessageKind::kHeartbeatAnswer && message.round != 0 &&
      core_.configuration().joint() && !place_.promises.MayPromise()) {
    RARE_BRANCH("replica: a round that its leader can't record ends no joint change");
    place_.counters.promises_withheld.Add();
    message.round = 0;
  }
  if (message.kind == MessageKind::kAppendAnswer && !message.rejected &&
      message.term == core_.term())
    prompt_.Acknowledged(message.from, message.position.index);
  core_.Step(std::move(message));
  Turn();
}

void Replica::Tick(const Instant& now) {
  if (closed_) return;
  WatchDisks(now);
  core_.Tick();
  prompt_.Tick();
  ProposeWaiting();
  Turn();
  HandOutEntries();
  NoteCaughtUp();
  SubmitPending();
  if (++ticks_ % place_.options.compaction_ticks == 0) AskApplier(now);
}

void Replica::Unreachable(NodeId node) {
  if (closed_) return;
  if (core_.leader() != 0 && NodeOf(core_.leader()) == node)
    core_.ReportUnreachable(core_.leader());
  for (const auto& [replica, progress] : core_.progress()) {
    if (NodeOf(replica) == node) core_.ReportUnreachable(replica);
  }
  Turn();
}

void Replica::SetChecked(bool is_checked) {
  if (closed_) return;
  core_.SetChecked(is_checked);
  Turn();
  UpdateView();
  CampaignIfAlone();
}

void Replica::CampaignIfAlone() {
  const Configuration& configuration = core_.configuration();
  if (closed_ || configuration.joint() || configuration.voters.size() != 1 ||
      configuration.voters[0].replica != id_) {
    return;
  }
  core_.Campaign();
  Turn();
}

void Replica::SnapshotStaged(Message message, absl::AnyInvocable<void(StagedFate)> decided) {
  if (!closed_ && ProvesFork(message)) Fail(ForkedHistory());
  if (closed_ || snapshot_decided_ != nullptr) return decided(StagedFate::kRefused);
  const uint64_t generation = message.snapshot.generation;
  snapshot_decided_ = std::move(decided);
  core_.Step(std::move(message));
  Turn();
  UpdateView();  // what was refused has no effects to carry out
  const bool taken = std::any_of(installing_.begin(), installing_.end(), [&](const auto& install) {
    return install.second.generation == generation;
  });
  if (!taken) std::exchange(snapshot_decided_, nullptr)(StagedFate::kRefused);  // it came too late
}

void Replica::SnapshotRefused() {
  if (closed_) return;
  core_.NoteRefusedSnapshot();
  UpdateView();
}

void Replica::SnapshotReported(ReplicaId to, absl::StatusOr<Index> last) {
  if (closed_) return;
  if (last.ok()) refills_->SnapshotDelivered(to);
  core_.ReportSnapshot(to, std::move(last));
  Turn();
}

void Replica::SnapshotProgressed(ReplicaId to, uint64_t write_bytes) {
  refills_->SnapshotProgressed(to, write_bytes);
}

void Replica::Close(const absl::Status& why) {
  if (closed_) return;
  closed_ = true;
  gathered_.clear();
  ProposeWaiting();  // refuses them
  for (auto& [read, ready] : reads_) {
    place_.applier.Post([ready = std::move(ready), why]() mutable { ready(why); });
  }
  reads_.clear();
  // Its record may be durable, or become so.
  if (snapshot_decided_ != nullptr) {
    std::exchange(snapshot_decided_, nullptr)(StagedFate::kUnknown);
  }
  {
    MutexLock lock(view_mutex_);
    view_.failure = why;
    view_.serving = view_.lease_allowed = false;
    view_.role = Role::kFollower;
  }
  applier_.Close(why, std::exchange(serving_term_, 0));
}

void Replica::Discard() {
  closed_ = true;
  reads_.clear();
  proposals_.clear();
  snapshot_decided_ = nullptr;
  applier_.Discard();
}

void Replica::StateFailed(absl::Status why) {
  place_.worker.Post([self = shared_from_this(), why = std::move(why)] { self->Fail(why); });
}

void Replica::Fail(const absl::Status& why) {
  if (closed_) return;
  LogError("group ", group_, " replica ", id_, " stops serving: ", why.ToString());
  Close(why);
  if (place_.on_failed) place_.on_failed(group_, why);
}

// --- Effects ------------------------------------------------------------------------------------

void Replica::Turn() {
  CHECK(!turning_) << "a turn inside a turn";
  turning_ = true;
  // Followers that gather apply nothing before their next tick, so the commit index can wait.
  core_.ExpectProposal(place_.options.follower_gather > 1);
  while (!closed_ && core_.HasEffects()) CarryOut(core_.TakeEffects());
  turning_ = false;
  is_in_touch_.store(core_.IsInTouch(), std::memory_order_relaxed);
  if (!closed_) NoteLeadership();
}

void Replica::TurnAndSend() {
  Turn();
  place_.flush_soon();
}

void Replica::CarryOut(Effects effects) {
  Withdraw(effects);
  Persist(effects);
  SendAll(effects);
  UpdateView();  // before anything is handed out: invariant 1
  HandOut(effects);
}

void Replica::Withdraw(const Effects& effects) {
  if (effects.lease_revoked || effects.lost_leadership.has_value()) {
    MutexLock lock(view_mutex_);
    view_.lease_allowed = view_.has_lease = false;
    if (effects.lost_leadership.has_value()) view_.serving = false;
  }
  if (effects.lost_leadership.has_value()) {
    LogInfo("group ", group_, ": lost leadership of term ", effects.lost_leadership->term);
    place_.counters.leaderships_lost.Add();
    hold_heartbeats_ = false;
    refills_->Clear();
    prompt_ = PromptFollower(place_.options.late_append_wait);
    const Term term = effects.lost_leadership->term;
    if (serving_term_ == term) applier_.LeadershipEnded(std::exchange(serving_term_, 0));
  }
  for (const uint64_t read : effects.aborted_reads) {
    const auto found = reads_.find(read);
    if (found == reads_.end()) continue;
    place_.applier.Post([ready = std::move(found->second)]() mutable {
      ready(absl::UnavailableError("leadership ended before the read was confirmed"));
    });
    reads_.erase(found);
  }
}

void Replica::Persist(Effects& effects) {
  GroupWrite write{.group = group_};
  if (effects.promise_settled && repairs_.Settle()) {
    write.truncate_after = core_.last_position().index;
    if (!effects.entries.empty()) write.truncate_after = effects.entries.front().index - 1;
  }
  if (effects.persist_batch == 0) {
    // Nothing waits for it: a crash before it is durable reports the promise again.
    if (write.truncate_after.has_value()) unsubmitted_.emplace_back(0, std::move(write));
    SubmitPending();
    return;
  }
  write.hard_state = effects.hard_state;
  if (effects.install_snapshot.has_value()) {
    write.snapshot = effects.install_snapshot;
    if (core_.promised() <= effects.install_snapshot->last) {
      // The core starts over behind the snapshot, and so does the log: nothing is left to repair. A
      // promise that goes further stays on disk with the log's tail, until the leader's entries
      // have kept it.
      write.truncate_after = effects.install_snapshot->last.index;
      repairs_.Settle();
    }
    if (MUTANT("installs-before-recorded")) InstallDurable(*effects.install_snapshot);
    installing_[effects.persist_batch] = *effects.install_snapshot;
  }
  repairs_.Split(std::move(effects.entries), write);
  if (!write.repairs.empty()) RARE_BRANCH("log: lost entries are repaired");
  unsubmitted_.emplace_back(effects.persist_batch, std::move(write));
  SubmitPending();
}

void Replica::SubmitPending() {
  while (!closed_ && !unsubmitted_.empty()) {
    auto& [batch, write] = unsubmitted_.front();
    std::vector<GroupWrite> writes = {write};  // payloads are shared: this copies pointers
    const absl::Status submitted = place_.writer.Submit(
        std::move(writes), place_.worker,
        [self = shared_from_this(), batch = batch](const absl::Status& status) {
          if (self->closed_) return;
          if (!status.ok()) return self->Fail(status);
          const auto install = self->installing_.find(batch);
          if (install != self->installing_.end() && !MUTANT("installs-before-recorded")) {
            self->InstallDurable(install->second);
          }
          if (batch != 0) self->core_.Persisted(batch);
          self->installing_.erase(batch);
          self->TurnAndSend();
        });
    if (absl::IsResourceExhausted(submitted)) return;  // the next tick tries again
    if (!submitted.ok()) {
      // Fail ends turns; the caller is inside one.
      place_.worker.Post([self = shared_from_this(), submitted] { self->Fail(submitted); });
      return;
    }
    unsubmitted_.pop_front();
  }
}

// What is not applied and can't be read is with the peers only: opened again, as after a restart,
// this replica gets it from whoever leads then. The only voter has no peers; it tries for ever.
void Replica::NoteUnreadable(Index index, const absl::Status& why) {
  if (std::exchange(unreadable_, index) != index) {
    LogWarning("group ", group_, ": log entry ", index, ": ", why.ToString());
  }
  const Configuration& members = core_.configuration();
  if (index <= core_.applied_index() || giving_up_ ||
      (members.voters.size() < 2 && !members.joint())) {
    return;
  }
  giving_up_ = true;
  place_.files.Post([self = shared_from_this(), index] {
    const bool is_damaged = self->place_.log.Distrust(self->group_, index);
    // What was applied and is in memory only may be unreadable as well.
    self->applier_.FlushIf(is_damaged, [self, index](bool is_flushed) {
      self->giving_up_ = false;
      if (self->closed_ || !is_flushed || index <= self->core_.applied_index()) return;
      RARE_BRANCH("replica: opened again for an entry that can't be read");
      self->Fail(absl::UnavailableError(
          absl::StrCat("log entry ", index, " can't be read, and is not applied yet")));
    });
  });
}

// Nobody waits for what a follower applies, so it does so in larger batches: their cost is mostly
// one a batch (a task, the state's records, an answer to the worker). A leader hands out all there
// is, so that nothing is left here when it has applied its own first entry and serves.
void Replica::HandOut(Effects& effects) {
  for (Entry& entry : effects.apply) {
    gathered_bytes_ += CostBytes(entry);
    gathered_.push_back(std::move(entry));
  }
  const ReplicaOptions& options = place_.options;
  if (core_.role() == Role::kLeader || gathered_.size() >= options.follower_gather ||
      gathered_bytes_ >=
          std::min(kGatherBytesMax, core_.Limited(options.core.unapplied_bytes_max) / 2)) {
    HandOutEntries();
  }
  for (const ReadState& read : effects.reads) {
    const auto found = reads_.find(read.read);
    if (found == reads_.end()) continue;
    place_.applier.Post(
        [ready = std::move(found->second), index = read.index]() mutable { ready(index); });
    reads_.erase(found);
  }
}

void Replica::ApplyGathered() {
  place_.worker.Post([self = shared_from_this()] { self->HandOutEntries(); });
}

void Replica::HandOutEntries() {
  if (gathered_.empty()) return;
  gathered_bytes_ = 0;
  applier_.Apply(std::exchange(gathered_, {}));
}

void Replica::AppliedTo(Index index, uint64_t bytes) {
  if (closed_) return;
  applier_moved_ = true;
  core_.Applied(index);
  retention_.Applied(index, bytes);
  NoteBusy();
  TurnAndSend();
}

void Replica::SetCongested(bool is_congested) {
  if (closed_) return;
  core_.PauseApplying(is_congested);
  TurnAndSend();
}

// The data of the snapshot is on disk, and the log says that it counts: the state machine changes
// over.
void Replica::InstallDurable(SnapshotMeta meta) {
  retention_.ReleaseAll();
  catch_up_.SnapshotInstalled();
  HandOutEntries();  // they are from before the snapshot: the applier must not see them after it
  applier_.Install(meta);
}

void Replica::Installed(const LogPosition& last) {
  if (closed_) return;
  if (snapshot_decided_ != nullptr)
    std::exchange(snapshot_decided_, nullptr)(StagedFate::kInstalled);
  AppliedTo(last.index, 0);
  // In an idle group no append follows, and the snapshot is all that there is to catch up with.
  place_.worker.PostAfter(std::chrono::seconds(2), [weak = weak_from_this(), last] {
    if (const auto self = weak.lock(); self != nullptr && self->core_.last_position() == last)
      self->catch_up_.LeaderHasCommitted(last.index);
  });
}

void Replica::UpdateView() {
  Member leader;
  leader.replica = core_.leader();
  if (leader.replica != 0) {
    leader.node = NodeOf(leader.replica);
    known_leader_ = {core_.term(), leader.replica};
  }
  MutexLock lock(view_mutex_);
  if (view_.term != core_.term() || core_.role() != Role::kLeader) view_.has_lease = false;
  if (core_.role() != view_.role || core_.term() != view_.term) {
    if (core_.role() == Role::kCandidate) place_.counters.elections_started.Add();
    if (core_.role() == Role::kLeader) place_.counters.elections_won.Add();
  }
  view_.role = core_.role();
  view_.term = core_.term();
  view_.leader = leader;
  view_.serving = core_.ready_to_serve();
  view_.lease_allowed = core_.lease_allowed();
  view_.commit = core_.commit_index();
  view_.applied = core_.applied_index();
  view_.last = core_.last_position().index;
  view_.base = core_.base_position().index;
  view_.transferee = core_.transferee();
  view_.unfillable = core_.unfillable();
  view_.is_forgetful = core_.is_forgetful();
  view_.lost_end = core_.promised() != LogPosition{};
  // Compared as a whole: one that was taken back may be followed by another with the same index and
  // version.
  if (view_.configuration != core_.configuration()) view_.configuration = core_.configuration();
  view_.configuration_index = core_.configuration_index();
  if (view_.applied > 0) view_.rebuilding = false;
}

// Tells the state machine, once a term, when evaluation may begin.
void Replica::NoteLeadership() {
  if (!core_.ready_to_serve() || serving_term_ == core_.term()) return;
  serving_term_ = core_.term();
  UpdateView();
  LogInfo("group ", group_, ": leads in term ", serving_term_);
  applier_.LeadershipBegan(serving_term_, quiet_since_);
}

void Replica::NoteCaughtUp() {
  std::vector<ReplicaId> caught_up;
  const Index old_commit =
      std::exchange(recent_commits_[ticks_ % kCaughtUpTicks], core_.commit_index());
  if (core_.ready_to_serve()) catch_up_.LeaderHasCommitted(core_.commit_index());
  catch_up_.Tick(core_.applied_index());
  if (!closed_ && core_.role() == Role::kLeader) {
    caught_up.push_back(id_);
    for (const auto& [replica, progress] : core_.progress()) {
      const bool near = progress.match + kCaughtUpEntries >= core_.LastFor(replica) &&
                        progress.match >= old_commit && progress.match > 0;
      // Just after a check of the quorum nobody has answered yet in the new period.
      const bool answers = progress.active || progress.was_active;
      if (replica != id_ && answers && near) caught_up.push_back(replica);
    }
    refills_->Tick(core_.progress(), caught_up);
  }
  MutexLock lock(view_mutex_);
  view_.caught_up = std::move(caught_up);
  view_.has_caught_up = catch_up_.is_done();
  view_.is_checked = core_.is_checked();
}

bool Replica::ApplierStands(const Instant& now) const {
  return applier_owes_.has_value() &&
         WaiterElapsed(*applier_owes_, now) >= place_.options.applier_stall_max;
}

// DESIGN section 11, rule 17: a leader whose disk makes no progress must not stay one. The state
// may be on another disk than the log.
void Replica::WatchDisks(const Instant& now) {
  if (std::exchange(applier_moved_, false) && applier_owes_.has_value()) applier_owes_ = now;
  const bool applier_stands = ApplierStands(now);
  core_.SetUsable(!applier_stands);
  {
    MutexLock lock(view_mutex_);
    view_.stands = applier_stands;
  }
  const Duration bound = place_.options.disk_stall_max;
  const Duration stalled = place_.writer.progress().Stalled(now);
  if (core_.role() != Role::kLeader || (stalled < bound && !applier_stands)) {
    hold_heartbeats_ = false;
    return;
  }
  if (applier_stands && !hold_heartbeats_) {
    hold_heartbeats_ = true;
    RARE_BRANCH("leader: its state's disk stalls, no more heartbeats");
    LogWarning("group ", group_, ": nothing was applied or read for ",
               WaiterElapsed(*applier_owes_, now) / std::chrono::milliseconds(1),
               " ms; no more heartbeats, so that the others elect");
  }
  if (stalled >= 2 * bound && !hold_heartbeats_) {
    hold_heartbeats_ = true;
    RARE_BRANCH("leader: its disk stalls, no more heartbeats");
    LogWarning("group ", group_, ": the log's disk has not answered for ",
               stalled / std::chrono::milliseconds(1),
               " ms; no more heartbeats, so that the others elect");
  }
  if (core_.transferee() != 0) return;
  ReplicaId best = 0;
  Index best_match = 0;
  for (const Member& voter : core_.configuration().voters) {
    const auto progress = core_.progress().find(voter.replica);
    if (progress == core_.progress().end() || !progress->second.active) continue;
    if (best == 0 || progress->second.match > best_match) {
      best = voter.replica;
      best_match = progress->second.match;
    }
  }
  if (best != 0) core_.TransferLeadership(best).IgnoreError();  // tried again with the next tick
}

}  // namespace ringleader::replication
