#include "gateway/redis/execution/transaction.h"

#include <algorithm>
#include <utility>

#include "client/protocol/timing.h"
#include "common/async/backoff.h"
#include "gateway/redis/execution/field_purge.h"
#include "gateway/redis/execution/job_router.h"
#include "gateway/redis/execution/leader_batch.h"
#include "gateway/redis/execution/script_call.h"

namespace ringleader::redis {
namespace {

// Conflicts last this long only while a partition that is down holds locks, or without
// reservations.
constexpr Duration kConflictTimeMax = std::chrono::minutes(2);
// An attempt delays the writers of its keys for at most this long.
constexpr Duration kWriterReservesFor = std::chrono::seconds(60);
constexpr Duration kReaderReservesFor = std::chrono::seconds(2);
// After this many conflicts, even an attempt that only reads validates under locks.
constexpr int kUnlockedConflictsMax = 3;
constexpr uint32_t kReservingAfterConflict = 63;  // similar transactions
constexpr int kDryRunsMax = 8;
constexpr Duration kRefusedPauseMax = std::chrono::milliseconds(250);
// A client may close its sending side and still read a prompt reply.
constexpr Duration kAbandonedAfter = std::chrono::seconds(1);
constexpr Duration kTurnMax = std::chrono::milliseconds(5);
// No further job runs in a transaction whose replies exceed this.
constexpr size_t kSharedRepliesBytesMax = 4 << 20;
constexpr async::Backoff kConflictBackoff(std::chrono::milliseconds(1),
                                          std::chrono::milliseconds(8));

absl::Status ClientHasLeft() {
  return absl::UnavailableError("TRYAGAIN the client has left while its command was delayed");
}

bool HasCommandWith(const std::vector<JobPtr>& jobs, uint32_t flags) {
  return std::ranges::any_of(jobs, [flags](const JobPtr& job) {
    return std::ranges::any_of(
        job->requests, [flags](const Request& request) { return request.command->Has(flags); });
  });
}

size_t RequestBytesOf(const std::vector<JobPtr>& jobs) {
  size_t bytes = 0;
  for (const JobPtr& job : jobs) {
    for (size_t i = 0; i < job->taken; ++i) bytes += BytesOf(job->requests[i].arguments);
  }
  return bytes;
}

// Returns whether the caller may write the first key that the job names, or all keys.
bool IsOfWriter(const JobPtr& job) {
  if (job->filter == nullptr) return true;
  for (const Request& request : job->requests) {
    if (const std::vector<size_t> keys = request.KeyArguments(); !keys.empty())
      return job->filter(Action::kWrite, job->database, &request.arguments[keys[0]]).ok();
  }
  return job->filter(Action::kWrite, job->database, nullptr).ok();
}

// Returns the keys whose values no command of the jobs can need.
std::set<Key> ValuelessKeysOf(const std::vector<JobPtr>& jobs) {
  std::set<Key> keys;
  if (!HasCommandWith(jobs, kIgnoresValues) ||
      HasCommandWith(jobs, kScript | kSession | kOtherKeys))
    return keys;
  std::set<Key> needed;
  for (const JobPtr& job : jobs) {
    for (const Request& request : job->requests) {
      for (const size_t at : request.KeyArguments())
        (request.command->Has(kIgnoresValues) ? keys : needed)
            .insert({job->database, request.arguments[at]});
    }
  }
  for (const Key& key : needed) keys.erase(key);
  return keys;
}

}  // namespace

void Transaction::Start(Engine& engine, std::vector<JobPtr> jobs, Task done) {
  for (const JobPtr& job : jobs) {
    job->taken = job->requests.size();
    job->is_deferred = false;
    job->outage = absl::OkStatus();
  }
  const auto self = std::make_shared<Transaction>(engine, std::move(jobs), std::move(done));
  if (std::ranges::any_of(self->jobs_,
                          [&self](const JobPtr& job) { return self->IsAbandoned(*job); })) {
    return self->Attempt();
  }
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

bool Transaction::IsAbandoned(const Job& job) const {
  return flow::HasLeft(job.has_given_up) ||
         (flow::HasLeft(job.has_left) &&
          WaiterElapsed(job.submitted, engine_.clock.Now()) > kAbandonedAfter);
}

uint32_t Transaction::Affinity() const {
  const Job& job = *jobs_.front();
  return job.requests.empty() ? 0 : AffinityOf(job.database, job.requests.front());
}

AttemptOptions Transaction::NextOptions() {
  AttemptOptions options{.keeps_registry = jobs_.front()->database == kMessageDatabase,
                         .valueless = ValuelessKeysOf(jobs_),
                         .keeps_digests = jobs_.front()->reports_keys};
  if (const auto& call = jobs_.front()->call) {
    options.claim_memory = [this](size_t bytes) { return ClaimMemory(bytes); };
    options.has_claim = call->charge().result_bytes() != 0;
  }
  if (!reservation_.has_value() && (conflicts_ > 0 || engine_.contended.Skips(Affinity()))) {
    const Duration age = WaiterElapsed(began_, engine_.clock.Now());
    priority_ = {engine_.store.RoughlyNow() - age / std::chrono::milliseconds(1),
                 engine_.random.Next()};
    reservation_.emplace(engine_.store.NewReservation(priority_));
  }
  options.is_validated_later = reservation_.has_value() || HasCommandWith(jobs_, kWrites | kScript);
  options.may_run_dry = dry_runs_ < kDryRunsMax;
  if (!reservation_.has_value()) return options;
  ++reserving_attempts_;
  options.reservation = &*reservation_;
  options.reserves_for =
      std::ranges::any_of(jobs_, IsOfWriter) ? kWriterReservesFor : kReaderReservesFor;
  options.commit = {priority_, conflicts_ >= kUnlockedConflictsMax};
  return options;
}

void Transaction::ExpectScriptKeys() {
  std::map<uint32_t, size_t> runs;
  for (const JobPtr& job : jobs_) {
    for (const Request& request : absl::MakeConstSpan(job->requests).first(job->taken)) {
      if (!request.command->Has(kScript)) continue;
      const uint32_t script = KeyForecast::ScriptOf(job->principal, request);
      // A script that waited for this key while it ran would keep a process from the key's holder.
      if (engine_.listing.Skips(script)) keys_->Expect(ListingKey(job->database));
      ExpectReadable(*keys_, *job, job->database,
                     engine_.forecast.Predict(script, request.arguments, runs[script]++));
    }
  }
}

void Transaction::AttemptSoon() {
  engine_.executor.Post([self = shared_from_this()] { self->Attempt(); });
}

void Transaction::EndDryRun(bool has_failed) {
  dry_runs_ = has_failed ? kDryRunsMax : dry_runs_ + 1;
  AttemptSoon();
}

void Transaction::Attempt() {
  if (!ClaimMemory(std::max(jobs_.front()->expected_bytes, RequestBytesOf(jobs_))))
    return AwaitMemory();
  if (const auto earlier =
          std::exchange(keys_, std::make_unique<WorkingSet>(engine_, NextOptions())))
    keys_->Follow(*earlier);
  ExpectScriptKeys();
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
  engine_.store.Validate(watched, [self = shared_from_this()](const absl::Status& status) {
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
    if (job_ > 0 && command_ == 0 && ReplyBytes() > kSharedRepliesBytesMax) {
      KeepJobs(job_);
      break;
    }
    for (Job& job = *jobs_[job_]; command_ < job.taken; ++command_) {
      // The rest of a pipeline waits until its client has room for more replies.
      if (!job.is_exec && job.output.size() > kPipelineRepliesBytesMax) {
        job.taken = command_;
        break;
      }
      // A long transaction lets the thread's other connections run in between.
      if (steps++ > 0 && WaiterElapsed(began, engine_.clock.Now()) > kTurnMax)
        return engine_.executor.Post([self = shared_from_this()] { self->Continue(); });
      if (!Step(job)) return;
    }
  }
  if (keys_->is_dry()) return EndDryRun(/*has_failed=*/false);
  keys_->Commit(Then(&Transaction::Committed), CallersOf(jobs_));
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
  // Only a whole job is dropped, because the commands of an EXEC must not take effect in part.
  if (command_ == 0 && IsAbandoned(job)) job.outage = ClientHasLeft();
  if (!job.outage.ok()) return true;
  if (job.prepared.contains(command_)) {
    job.output += job.prepared.at(command_);
    if (job.output.size() <= kReplyBytesMax) return true;
    Isolate(ReplyTooLarge());
    return false;
  }
  if (request.command->Has(kScript)) {
    StartScript(job);
    return false;
  }
  Keyspace& keyspace = keys_->keyspace();
  if (!RunCommand(*request.command, {request.arguments, keyspace, reply, job.final_database,
                                     engine_.random, job.guard, /*counts_lookups=*/false,
                                     /*is_in_script=*/false, job.has_waited})) {
    keys_->LoadMissing(Then(&Transaction::Continue));
    return false;
  }
  if (!job.is_exec) job.wait = std::move(keyspace.wait());
  const absl::Status fits = CheckSize();
  if (!fits.ok()) CommandFailed(fits);
  return fits.ok();
}

size_t Transaction::ReplyBytes() const {
  size_t bytes = 0;
  for (size_t i = 0; i <= job_; ++i) bytes += jobs_[i]->output.size();
  return bytes;
}

absl::Status Transaction::CheckSize() {
  const size_t bytes = ReplyBytes();
  if (bytes > kReplyBytesMax) return ReplyTooLarge();
  return ClaimMemory(bytes) ? keys_->CheckSize() : LacksMemory();
}

// The first job's call holds the memory of all.
bool Transaction::ClaimMemory(size_t bytes) {
  const auto& call = jobs_.front()->call;
  return call == nullptr || call->charge().TryCover(bytes);
}

// The memory is freed at once, because the tasks that are already queued may each read as much.
// The callers in WorkingSet return as soon as they have reported an error.
void Transaction::AwaitMemory() {
  keys_ = nullptr;
  for (const JobPtr& job : jobs_) job->ClearOutput();
  if (reservation_.has_value()) reservation_->End(/*releases=*/true);
  gateway::CallMemory::Charge& charge = jobs_.front()->call->charge();
  // Jobs that are large only together need not wait.
  if (jobs_.size() > 1) {
    Halve();
    charge.DropResults();
    return AttemptSoon();
  }
  charge.Await(engine_.executor, [self = shared_from_this()] {
    if (self->IsAbandoned(*self->jobs_.front())) return self->Fail(ClientHasLeft());
    self->began_ = self->engine_.clock.Now();
    self->RecheckWatches();
  });
}

// The continuation is posted, so that a long run of scripts that fail at once does not recurse.
void Transaction::StartScript(Job& job) {
  CallScript(engine_, *keys_, job, job.requests[command_],
             [self = shared_from_this(), &job](const absl::StatusOr<std::string>& reply) {
               if (reply.ok()) job.output += *reply;
               self->engine_.executor.Post(
                   [self, status = reply.ok() ? self->CheckSize() : reply.status()] {
                     if (!status.ok()) return self->CommandFailed(status);
                     ++self->command_;
                     self->Continue();
                   });
             });
}

void Transaction::Committed() {
  engine_.counters.hits.Add(keys_->keyspace().hits());
  engine_.counters.misses.Add(keys_->keyspace().misses());
  engine_.committed(keys_->keyspace());
  Job& job = *jobs_.front();
  const bool touches_keys = std::ranges::any_of(jobs_, &Job::touches_keys);
  for (const auto& [key, slot] : keys_->keyspace().slots()) {
    if (touches_keys && slot.value.has_value()) engine_.store.shared().NoteUse(key);
    if (!job.reports_keys || key.database >= kDatabases) continue;
    job.used.push_back({key, slot.item_version, slot.is_changed, slot.is_written, slot.is_read,
                        slot.was_read, keys_->DigestOfKey(key)});
  }
  const size_t grown_bytes = keys_->keyspace().GrownBytes();
  for (const JobPtr& each : jobs_) each->grown_bytes = grown_bytes / jobs_.size();
  Finish(reserving_attempts_ == 1 && keys_->has_released());
}

void Transaction::Handle(const absl::Status& error) {
  if (error == LacksMemory()) return AwaitMemory();
  // A table is missing while a flush replaces it.
  if (absl::IsAborted(error) || absl::IsResourceExhausted(error) || absl::IsNotFound(error) ||
      (absl::IsUnavailable(error) && IsOutage(error))) {
    return Retry(error);
  }
  if (keys_ != nullptr && keys_->is_dry() && !IsOutage(error))
    return EndDryRun(/*has_failed=*/true);
  absl::IsOutOfRange(error) && Halve() ? AttemptSoon() : Fail(error);
}

// The first retry is immediate, because its reads wait at the leaders. The random pauses serve
// writes that read nothing, and clusters without reservations.
void Transaction::Retry(const absl::Status& conflict) {
  const bool is_conflict = IsConflict(conflict);
  const Duration elapsed = WaiterElapsed(began_, engine_.clock.Now());
  if (elapsed >= (is_conflict ? kConflictTimeMax : kOutageWaitMax)) return Fail(conflict);
  Duration pause_max = std::clamp<Duration>(elapsed, kTurnMax, kRefusedPauseMax);
  if (is_conflict) {
    engine_.counters.conflicts.Add();
    engine_.contended.Note(Affinity(), kReservingAfterConflict);
    if (++conflicts_ > 1 && !reservation_.has_value() && keys_ != nullptr &&
        keys_->keyspace().slots().size() != 1) {
      Halve();
    }
    pause_max = kConflictBackoff.After(conflicts_ - 1);
  } else if (reservation_.has_value()) {
    reservation_->End(/*releases=*/true);  // it may be waiting for a younger transaction
  }
  engine_.executor.PostAfter(Duration(engine_.random.Between(0, pause_max.count())),
                             [self = shared_from_this()] { self->RecheckWatches(); });
}

void Transaction::CommandFailed(const absl::Status& error) {
  // The next attempt has the killed script's error in its place.
  if (Job& job = *jobs_[job_]; absl::IsCancelled(error)) {
    ReplyWriter(job.prepared[command_], job.protocol).Error(error.message());
    return AttemptSoon();
  }
  if (!absl::IsOutOfRange(error) || keys_->is_dry()) return Handle(error);
  const Keyspace::Slots& slots = keys_->keyspace().slots();
  if (slots.size() <= 1 || slots.size() > kTransactionKeysMax ||
      conflicts_ >= kUnlockedConflictsMax) {
    return Isolate(error);
  }
  engine_.store.Validate(slots, [self = shared_from_this(), error](const absl::Status& status) {
    IsConflict(status) ? self->Retry(status) : self->Isolate(error);
  });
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
  AttemptSoon();
}

void Transaction::KeepJobs(size_t count) {
  for (size_t i = count; i < jobs_.size(); ++i) {
    jobs_[i]->is_deferred = true;
    jobs_[i]->ClearOutput();
  }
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

bool Transaction::PurgeAndRetry() {
  if (keys_ == nullptr || keys_->keyspace().expired_hashes().empty() ||
      std::exchange(has_purged_, true)) {
    return false;
  }
  if (reservation_.has_value()) reservation_->End(/*releases=*/true);
  engine_.executor.Post([self = shared_from_this()] {
    const std::set<Key> hashes = std::exchange(self->keys_, nullptr)->keyspace().expired_hashes();
    PurgeExpiredFields(self->engine_, {hashes.begin(), hashes.end()}, [self] {
      self->began_ = self->engine_.clock.Now();
      self->RecheckWatches();
    });
  });
  return true;
}

void Transaction::Fail(const absl::Status& error) {
  if (absl::IsOutOfRange(error) && PurgeAndRetry()) return;
  for (const JobPtr& job : jobs_) {
    job->ClearOutput();
    if (IsOutage(error)) job->outage = error;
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

void Transaction::Finish(bool has_released) {
  if (reservation_.has_value()) reservation_->End(!has_released);
  if (const data::v1::Timing* const timing = client::TimingScope::current()) {
    const auto shared = std::make_shared<const data::v1::Timing>(*timing);
    for (const JobPtr& job : jobs_) job->timing = shared;
  }
  for (const JobPtr& job : jobs_) job->queueing = engine_.store.last_queueing();
  engine_.executor.Post(std::move(done_));
}

}  // namespace ringleader::redis
