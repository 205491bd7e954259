#include "gateway/redis/execution/transaction.h"

#include <algorithm>
#include <utility>

#include "gateway/redis/execution/leader_batch.h"
#include "gateway/redis/execution/script_call.h"

namespace ringleader::redis {
namespace {

// A transaction gives up when it has passed both of these.
constexpr Duration kConflictTimeMax = std::chrono::seconds(5);
constexpr int kConflictsMin = 50;
constexpr Duration kTurnMax = std::chrono::milliseconds(5);
constexpr int kBackoffDoublingsMax = 5;

}  // namespace

void Transaction::Start(Engine& engine, std::vector<JobPtr> jobs, Task done) {
  for (const JobPtr& job : jobs) {
    job->taken = job->requests.size();
    job->is_deferred = false;
  }
  const auto self = std::make_shared<Transaction>(engine, std::move(jobs), std::move(done));
  RunAtLeader(engine, self->jobs_, [self](const absl::StatusOr<bool>& has_run) {
    if (!has_run.ok()) return self->Handle(has_run.status());
    *has_run ? self->Finish() : self->Attempt();
  });
}

Done Transaction::Then(void (Transaction::*next)()) {
  return [self = shared_from_this(), next](const absl::Status& status) {
    status.ok() ? ((*self).*next)() : self->Handle(status);
  };
}

void Transaction::Attempt() {
  const std::unique_ptr<WorkingSet> earlier = std::exchange(
      keys_, std::make_unique<WorkingSet>(engine_, jobs_.front()->database == kMessageDatabase));
  if (earlier != nullptr) keys_->Follow(*earlier);
  job_ = command_ = 0;
  std::vector<Key> keys;
  for (const JobPtr& job : jobs_) {
    job->BeginOutput();
    for (const auto& [key, watch] : job->watches) keys.push_back(key);
    for (size_t i = 0; i < job->taken; ++i) {
      const Request& request = job->requests[i];
      if (request.IsBlind()) continue;
      for (const size_t at : request.KeyArguments())
        keys.push_back({job->database, request.arguments[at]});
    }
  }
  // Reading any key brings the nodes' time.
  if (keys.empty() && !keys_->has_time()) keys.push_back({jobs_.front()->database, ""});
  keys_->Load(std::move(keys), /*sets_time=*/true, Then(&Transaction::BeginJobs));
}

// A conflict does not say which key has changed. If it is a watched one, EXEC is over.
void Transaction::RecheckWatches() {
  Keyspace::Slots watched;
  for (const auto& [key, watch] : jobs_.front()->watches) watched[key].version = watch.version;
  if (watched.empty()) return Attempt();
  engine_.store.Commit(watched, {}, [self = shared_from_this()](const absl::Status& status) {
    if (absl::IsAborted(status)) return self->AbortExec();
    status.ok() ? self->Attempt() : self->Handle(status);
  });
}

void Transaction::BeginJobs() {
  keys_->HoldWatches(jobs_.front()->watches) ? Continue() : AbortExec();
}

void Transaction::Continue() {
  const Instant began = engine_.clock.Now();
  size_t steps = 0;
  for (; job_ < jobs_.size(); ++job_, command_ = 0) {
    for (Job& job = *jobs_[job_]; command_ < job.taken; ++command_) {
      // A long transaction lets the thread's other connections run in between.
      if (steps++ > 0 && WaiterElapsed(began, engine_.clock.Now()) > kTurnMax)
        return engine_.executor.Post([self = shared_from_this()] { self->Continue(); });
      if (!Step(job)) return;
    }
  }
  keys_->Commit(Then(&Transaction::Committed));
}

bool Transaction::Step(Job& job) {
  const Request& request = job.requests[command_];
  ReplyWriter reply(job.output, job.protocol);
  // The caller's rights may have changed since the command was queued.
  if (job.is_exec) {
    const absl::Status allowed = Admit(request, job.final_database, job.guard, engine_.databases);
    if (!allowed.ok()) {
      Isolate(allowed);
      return false;
    }
  }
  if (request.command->Has(kScript)) {
    StartScript(job);
    return false;
  }
  Keyspace& keyspace = keys_->keyspace();
  if (!RunCommand(*request.command, {request.arguments, keyspace, reply, job.final_database,
                                     engine_.random, job.guard})) {
    keys_->LoadMissing(Then(&Transaction::Continue));
    return false;
  }
  if (!job.is_exec) job.wait = std::move(keyspace.wait());
  const absl::Status fits = CheckSize();
  if (!fits.ok()) Isolate(fits);
  return fits.ok();
}

absl::Status Transaction::CheckSize() const {
  size_t bytes = 0;
  for (size_t i = 0; i <= job_; ++i) bytes += jobs_[i]->output.size();
  return bytes > kReplyBytesMax ? ReplyTooLarge() : keys_->CheckSize();
}

// The continuation is posted, so that a long run of scripts that fail at once does not recurse.
void Transaction::StartScript(Job& job) {
  CallScript(engine_, *keys_, job, job.requests[command_],
             [self = shared_from_this(), &job](const absl::StatusOr<std::string>& reply) {
               if (reply.ok()) job.output += *reply;
               self->engine_.executor.Post(
                   [self, status = reply.ok() ? self->CheckSize() : reply.status()] {
                     if (absl::IsOutOfRange(status)) return self->Isolate(status);
                     if (!status.ok()) return self->Handle(status);
                     ++self->command_;
                     self->Continue();
                   });
             });
}

void Transaction::Committed() {
  engine_.counters.hits.Add(keys_->keyspace().hits());
  engine_.counters.misses.Add(keys_->keyspace().misses());
  engine_.committed(keys_->keyspace());
  Finish();
}

void Transaction::Handle(const absl::Status& error) {
  // A table is missing while a flush replaces it.
  if (absl::IsAborted(error) || absl::IsResourceExhausted(error) || absl::IsNotFound(error))
    return Retry(error);
  if (!absl::IsOutOfRange(error) || !Halve()) return Fail(error);
  engine_.executor.Post([self = shared_from_this()] { self->Attempt(); });
}

// The loser of a conflict is answered when the winner commits, so retrying at once gives both the
// same chance. The random pauses break up longer ties.
void Transaction::Retry(const absl::Status& conflict) {
  engine_.counters.conflicts.Add();
  const Instant now = engine_.clock.Now();
  if (conflicts_++ == 0) first_conflict_ = now;
  if (conflicts_ > kConflictsMin && WaiterElapsed(first_conflict_, now) > kConflictTimeMax)
    return Fail(conflict);
  if (conflicts_ > 1 && keys_ != nullptr && keys_->keyspace().slots().size() != 1) Halve();
  const bool pauses = !absl::IsAborted(conflict) || engine_.random.Chance(0.5);
  const int64_t pause_us_max = pauses ? 500 << std::min(conflicts_, kBackoffDoublingsMax) : 0;
  engine_.executor.PostAfter(std::chrono::microseconds(engine_.random.Between(0, pause_us_max)),
                             [self = shared_from_this()] { self->RecheckWatches(); });
}

void Transaction::Isolate(const absl::Status& error) {
  Job& job = *jobs_[job_];
  const bool is_at_start = job.is_exec || command_ == 0;
  if (job_ == 0 && is_at_start) {
    KeepJobs(1);
    if (!job.is_exec) job.taken = 1;
    return Fail(error);
  }
  if (!is_at_start) job.taken = command_;
  KeepJobs(is_at_start ? job_ : job_ + 1);
  engine_.executor.Post([self = shared_from_this()] { self->Attempt(); });
}

void Transaction::KeepJobs(size_t count) {
  for (size_t i = count; i < jobs_.size(); ++i) jobs_[i]->is_deferred = true;
  jobs_.resize(count);
}

bool Transaction::Halve() {
  if (jobs_.size() > 1) {
    KeepJobs(jobs_.size() / 2);
    return true;
  }
  Job& job = *jobs_.front();
  if (job.is_exec || job.taken == 1) return false;
  job.taken /= 2;
  return true;
}

void Transaction::Fail(const absl::Status& error) {
  for (const JobPtr& job : jobs_) {
    job->ClearOutput();
    for (size_t i = 0; i < (job->is_exec ? 1 : job->taken); ++i)
      ReplyWriter(job->output, job->protocol).Error(error.message());
  }
  Finish();
}

void Transaction::AbortExec() {
  Job& job = *jobs_.front();
  job.ClearOutput();
  ReplyWriter(job.output, job.protocol).NullArray();
  Finish();
}

void Transaction::Finish() { engine_.executor.Post(std::move(done_)); }

}  // namespace ringleader::redis
