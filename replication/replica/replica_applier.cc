#include "replication/replica/replica_applier.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "replication/replica/replica.h"

namespace ringleader::replication {
namespace {

constexpr Duration kFlushPollPeriod = std::chrono::milliseconds(20);
// After this many polls a capture waits on the applier, well before its transfer times out.
constexpr int kCapturePollsMax = 500;

}  // namespace

template <typename Function>
void ReplicaApplier::OnApplier(Function task) {
  replica_.applier().Post(
      [alive = replica_.shared_from_this(), run = std::move(task)]() mutable { run(); });
}

template <typename Function>
void ReplicaApplier::OnWorker(Function task) {
  replica_.PostToWorker([alive = replica_.shared_from_this(), run = std::move(task)] { run(); });
}

void ReplicaApplier::Apply(std::vector<Entry> entries) {
  OnApplier([this, batch = std::move(entries)] {
    if (machine_ == nullptr) return;
    CHECK(!batch.empty());
    const Index first = batch.front().index;
    CHECK_EQ(first, applied_ + 1) << "group " << replica_.group() << " would skip entries";
    if (const absl::Status done = machine_->Apply(batch); !done.ok()) {
      Stop(Annotate(done, absl::StrCat("applying entry ", first, " and after")));
      return replica_.StateFailed(stopped_);
    }
    applied_ = batch.back().index;
    CHECK_EQ(machine_->applied().last.index, applied_);
    if (!is_congested_) PollCongestion();
    uint64_t bytes = 0;
    for (const Entry& entry : batch) bytes += CostBytes(entry);
    OnWorker([this, index = applied_, bytes] { replica_.AppliedTo(index, bytes); });
    ReleaseWaiting();
  });
}

void ReplicaApplier::PollCongestion() {
  const bool is_congested = machine_ != nullptr && machine_->IsCongested();
  if (std::exchange(is_congested_, is_congested) != is_congested) {
    RARE_BRANCH("replica: its state is congested");
    OnWorker([this, is_congested] { replica_.SetCongested(is_congested); });
  }
  if (!is_congested) return;
  replica_.applier().PostAfter(kFlushPollPeriod,
                               [this, alive = replica_.shared_from_this()] { PollCongestion(); });
}

void ReplicaApplier::Install(const SnapshotMeta& meta) {
  OnApplier([this, meta] {
    if (!stopped_.ok()) return;
    if (const absl::Status opened = OpenSnapshot(meta); !opened.ok()) {
      Stop(Annotate(opened, absl::StrCat("opening snapshot ", meta.generation)));
      return replica_.StateFailed(stopped_);
    }
    OnWorker([this, last = meta.last] { replica_.Installed(last); });
    ReleaseWaiting();
  });
}

// The log already says that `meta` is this replica's state. A restart therefore opens the new
// directory, whatever happens to the old ones.
absl::Status ReplicaApplier::OpenSnapshot(const SnapshotMeta& meta) {
  const ReplicaPlace& place = replica_.place_;
  machine_ = nullptr;  // closes the old state before the new one is opened
  ASSIGN_OR_RETURN(machine_, place.factory.Open(replica_.group(), replica_.id(),
                                                replica_.GenerationDirectory(meta.generation), {}));
  if (const LogPosition last = machine_->applied().last; last != meta.last) {
    return absl::DataLossError(absl::StrCat("the snapshot's state ends at index ", last.index,
                                            ", not at ", meta.last.index));
  }
  applied_ = meta.last.index;
  LogInfo("group ", replica_.group(), " replica ", replica_.id(),
          ": installed a snapshot at index ", applied_);
  DeleteOtherGenerations(place.file_system, replica_.directory(), meta.generation,
                         /*installed=*/true);
  return absl::OkStatus();
}

void ReplicaApplier::LeadershipBegan(Term term, const Instant& quiet_since) {
  OnApplier([this, term, quiet_since] {
    if (machine_ != nullptr) machine_->LeadershipBegan(term, quiet_since);
  });
}

void ReplicaApplier::LeadershipEnded(Term term) {
  OnApplier([this, term] {
    if (machine_ != nullptr) machine_->LeadershipEnded(term);
  });
}

void ReplicaApplier::Close(const absl::Status& why, Term term) {
  OnApplier([this, why, term] {
    if (term != 0 && machine_ != nullptr) machine_->LeadershipEnded(term);
    if (stopped_.ok()) Stop(why);
  });
}

void ReplicaApplier::Stop(const absl::Status& why) {
  stopped_ = why;
  for (auto& [index, ready] : std::exchange(waiting_, {})) ready(why);
  machine_ = nullptr;
}

void ReplicaApplier::Discard() {
  waiting_.clear();
  machine_ = nullptr;
}

void ReplicaApplier::WhenApplied(Index index, Done ready) {
  OnApplier([this, index, then = std::move(ready)]() mutable {
    if (!stopped_.ok() || index <= applied_) return then(stopped_);
    waiting_.emplace(index, std::move(then));
  });
}

void ReplicaApplier::ReleaseWaiting() {
  while (!waiting_.empty() && waiting_.begin()->first <= applied_)
    waiting_.extract(waiting_.begin()).mapped()(absl::OkStatus());
}

void ReplicaApplier::Measure(std::function<void(std::optional<Index>, uint64_t)> on_worker) {
  OnApplier([this, report = std::move(on_worker)] {
    if (machine_ == nullptr) return OnWorker([report] { report(std::nullopt, 0); });
    const Index durable = MUTANT("compacts-undurable") ? applied_ : machine_->durable_applied();
    OnWorker([report, durable, bytes = machine_->snapshot_bytes()] { report(durable, bytes); });
  });
}

void ReplicaApplier::FlushIf(bool is_wanted, std::function<void(bool)> on_worker) {
  OnApplier([this, is_wanted, report = std::move(on_worker)] {
    const bool is_flushed = is_wanted && machine_ != nullptr && machine_->Flush().ok();
    OnWorker([report, is_flushed] { report(is_flushed); });
  });
}

void ReplicaApplier::FlushAndCompact() {
  if (is_flush_posted_.exchange(true)) return;
  OnApplier([this] {
    const absl::Status flushed = machine_ != nullptr ? machine_->Flush() : absl::OkStatus();
    is_flush_posted_ = false;
    if (machine_ == nullptr) return;
    OnWorker([this, flushed, durable = machine_->durable_applied()] {
      if (flushed.ok()) replica_.retention_.ReleaseAll();
      replica_.Flushed(flushed, durable);
    });
  });
}

void ReplicaApplier::ReleaseLog(Index index) {
  if (is_release_posted_.exchange(true)) return;
  OnApplier([this, index] {
    is_release_posted_ = false;
    if (machine_ == nullptr) return;
    const bool helps = machine_->durable_applied() < index && applied_ >= index;
    const absl::Status started = helps ? machine_->StartFlush() : absl::OkStatus();
    OnWorker([this, index, started, durable = machine_->durable_applied()] {
      replica_.retention_.Release(index);
      replica_.Flushed(started, durable);
    });
  });
}

void ReplicaApplier::StateDamaged(const absl::Status& why) {
  OnApplier([this, why] {
    if (machine_ == nullptr || !machine_->RecordDamage(why)) replica_.StateFailed(why);
  });
}

void ReplicaApplier::Capture(const std::string& directory, Captured done) {
  PollCapture(directory, applied_, kCapturePollsMax, std::move(done));
}

void ReplicaApplier::PollCapture(const std::string& directory, Index index_min, int polls_left,
                                 Captured done) {
  if (!stopped_.ok()) return done(stopped_);
  if (machine_ == nullptr)
    return done(absl::UnavailableError("this replica itself waits for a snapshot"));
  if (polls_left == 0) return done(machine_->Capture(directory));
  absl::StatusOr<AppliedState> state = machine_->TryCapture(directory, index_min);
  if (!absl::IsAborted(state.status())) return done(std::move(state));
  replica_.applier().PostAfter(kFlushPollPeriod,
                               [this, alive = replica_.shared_from_this(), directory, index_min,
                                polls_left, then = std::move(done)]() mutable {
                                 PollCapture(directory, index_min, polls_left - 1, std::move(then));
                               });
}

}  // namespace ringleader::replication
