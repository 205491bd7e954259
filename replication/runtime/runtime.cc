#include "replication/runtime/runtime.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/logging.h"
#include "common/base/status.h"

namespace ringleader::replication {

Runtime::Runtime(const RuntimeOptions& options, const RuntimeSeams& seams,
                 StateMachineFactory& factory)
    : options_(options), seams_(seams), factory_(factory) {
  CHECK_GE(options.workers, 1);
  CHECK_GE(options.appliers, 1);
  CHECK_GE(options.openers, 1);
}

absl::StatusOr<std::unique_ptr<Runtime>> Runtime::Open(const RuntimeOptions& options,
                                                       const RuntimeSeams& seams,
                                                       StateMachineFactory& factory,
                                                       Random random) {
  std::unique_ptr<Runtime> runtime(new Runtime(options, seams, factory));
  RETURN_IF_ERROR(runtime->OpenAll(std::move(random)));
  runtime->StartTicking();
  return runtime;
}

Runtime::~Runtime() {
  // Stopped all before any is freed: their tasks post to each other.
  for (Worker& worker : workers_) worker.executor->Stop();
  for (const auto& applier : appliers_) applier->Stop();
  if (files_ != nullptr) files_->Stop();
  if (promises_executor_ != nullptr) promises_executor_->Stop();
  if (host_ != nullptr) {
    for (const auto& replica : Replicas()) replica->Discard();
  }
  writer_ = nullptr;
  transport_ = nullptr;
}

ReplicaPlace Runtime::PlaceOf(GroupId group) {
  return {
      .worker = *workers_[WorkerOf(group)].executor,
      .applier = *appliers_[group % appliers_.size()],
      .files = *files_,
      .log = *log_,
      .writer = *writer_,
      .transport = *transport_,
      .file_system = seams_.file_system,
      .clock = seams_.clock,
      .promises = *promises_,
      .promise_lengths = promise_lengths_,
      .factory = factory_,
      .snapshots = *sender_,
      .counters = counters_,
      .options = options_.replica,
      .sends_releases = sends_releases_,
      .flush_soon = [this, worker = WorkerOf(group)] { FlushSoon(worker); },
      .on_failed = [this](GroupId failed, const absl::Status& why) { host_->Failed(failed, why); }};
}

void Runtime::SetRunning(GroupId group, std::shared_ptr<Replica> replica) {
  Worker& worker = workers_[WorkerOf(group)];
  if (replica == nullptr) {
    worker.replicas.erase(group);
  } else {
    worker.replicas[group] = replica;
    if (!worker.is_checked) replica->SetChecked(false);
  }
}

std::vector<std::pair<std::string, Executor*>> Runtime::Executors() const {
  std::vector<std::pair<std::string, Executor*>> all;
  for (size_t i = 0; i < workers_.size(); ++i) {
    all.emplace_back(absl::StrCat("raft-", i), workers_[i].executor.get());
  }
  for (size_t i = 0; i < appliers_.size(); ++i) {
    all.emplace_back(absl::StrCat("apply-", i), appliers_[i].get());
  }
  all.emplace_back("files", files_.get());
  return all;
}

std::vector<Duration> Runtime::BusyTimesOfAppliers() const {
  std::vector<Duration> times;
  times.reserve(appliers_.size());
  for (const auto& applier : appliers_) times.push_back(applier->BusyTime());
  return times;
}

// --- Time ---------------------------------------------------------------------------------------

void Runtime::StartTicking() {
  for (size_t i = 0; i < workers_.size(); ++i) {
    workers_[i].executor->Post([this, i] {
      workers_[i].last_tick = seams_.clock.Now();
      workers_[i].executor->PostAfter(options_.replica.tick_period, [this, i] { Tick(i); });
    });
  }
}

// At most one tick in each tick_period of the clock that is slower: what a lease is derived from
// (lease.h). A process that was paused ticks once, and so hears its peers before it campaigns.
void Runtime::Tick(size_t number) {
  Worker& worker = workers_[number];
  const Instant now = seams_.clock.Now();
  const Duration elapsed = WaiterElapsed(worker.last_tick, now);
  const Duration period = options_.replica.tick_period;
  if (elapsed < period) {
    worker.executor->PostAfter(period - elapsed, [this, number] { Tick(number); });
    return;
  }
  worker.last_tick = now;
  DetectSuspension(worker);
  DivideBuffers(worker);
  for (const auto& [group, replica] : worker.replicas) replica->Tick(now);
  transport_->Flush();
  if (number == 0) WatchLog();
  worker.executor->PostAfter(period, [this, number] { Tick(number); });
}

void Runtime::ExtendPromises() {
  if (counters_.promises_withheld.value() > 0 && !std::exchange(told_withheld_, true)) {
    LogWarning("promises were withheld, as the disk took too long to note them: leaders ",
               "elsewhere, and clients that cache, may be without a lease (logged once)");
  }
  promises_->Extend();
  promises_executor_->PostAfter(PromiseRecord::kExtendEvery, [this] { ExtendPromises(); });
}

void Runtime::SyncRecords() {
  promises_->Sync();
  if (const absl::Status synced = witness_.Sync(); !synced.ok())
    LogWarning("the log's witness was not synced: ", synced.ToString());
  files_->PostAfter(PromiseRecord::kSyncEvery, [this] { SyncRecords(); });
}

// The processes before were gone when this one began: what they promised is over, and the next
// process need not wait for it.
void Runtime::ForgetPromises(const Instant& began) {
  const Duration before = promise_lengths_.before;
  if (WaiterElapsed(began, seams_.clock.Now()) >= before) {
    const absl::Status saved =
        SavePromiseLength(seams_.file_system, promise_length_path(), promise_lengths_.own);
    if (saved.ok()) return;
    LogWarning("the next start waits for longer than it has to: ", saved.ToString());
  }
  files_->PostAfter(before, [this, began] { ForgetPromises(began); });
}

void Runtime::RecordProgress() {
  constexpr Duration kProgressPeriod = std::chrono::milliseconds(500);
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
  const bool is_checked = !options_.needs_checks || confirmed_suspensions_ == suspensions_;
  progress_->Save(committed, progress_min_, is_checked).IgnoreError();
}

void Runtime::RaiseProgress(uint64_t counter) {
  files_->Post([this, counter] {
    progress_min_ = std::max(counter, progress_->counter()) + 1;
    SaveProgress();
  });
}

absl::Status Runtime::MarkOutdated(const std::vector<GroupState>& groups) {
  std::map<GroupId, ReplicaId> replicas;
  for (const GroupState& state : groups) {
    if (!state.destroyed) replicas[state.group] = state.creation.replica;
  }
  return bans_.MarkOutdated(replicas);
}

absl::StatusOr<LogScrub> Runtime::ScrubLog(uint64_t after) {
  absl::StatusOr<LogScrub> scrub = log_->Scrub(after);
  if (scrub.ok() && scrub->segment == 0) scrub = log_->ScrubNewest();
  if (log_->RewriteIsDue()) writer_->Rewrite();
  return scrub;
}

}  // namespace ringleader::replication
