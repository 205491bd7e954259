#include "node/partition/transaction/transaction_home.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "node/partition/transaction/redis_batch.h"
#include "node/partition/transaction/staged_records.h"
#include "node/partition/transaction/step_sender.h"
#include "node/storage/transaction_records.h"

namespace ringleader {
namespace {

// An attempt holds the locks that it has got while it waits for the others, so it gives up early.
// The client's router then starts another.
constexpr Duration kPrepareTimeout = std::chrono::seconds(5);
constexpr Duration kPrepareTimePerThousandKeys = std::chrono::milliseconds(250);
constexpr Duration kFinishTimeout = std::chrono::seconds(3);
// For this long after its first attempt, a transaction begins to wait for the locks that it meets.
constexpr Duration kContentionTimeout = std::chrono::seconds(1);
// The deletion of a commit record waits this long for another commit record to share its entry.
constexpr Duration kRecordDeletionDelay = std::chrono::milliseconds(500);
// Bounds the COMMIT steps that a new leader repeats at once.
constexpr size_t kRepeatedCommitsMax = 256;

Evaluation Unchanging(data::v1::Response response) {
  return {.kind = Evaluation::Kind::kNothing, .response = std::move(response)};
}

// Returns true if the answer to a PREPARE step decides the transaction, and not only this attempt.
bool DecidesTransaction(data::v1::Error error) {
  return error == data::v1::ERROR_TRANSACTION_CANCELED || error == data::v1::ERROR_VALIDATION ||
         error == data::v1::ERROR_TABLE_NOT_FOUND;
}

// A refusal outranks a cancellation, as in DynamoDB, and both outrank a failure to get an answer.
int RankOfPrepareError(data::v1::Error error) {
  if (error == data::v1::ERROR_NONE) return 0;
  if (!DecidesTransaction(error)) return 1;
  return error == data::v1::ERROR_TRANSACTION_CANCELED ? 2 : 3;
}

data::v1::Response AttemptFailed(const data::v1::Response& cause) {
  if (cause.error() == data::v1::ERROR_RESOURCE_EXHAUSTED) return cause;
  data::v1::Response failed =
      ErrorResponse(data::v1::ERROR_UNAVAILABLE,
                    absl::StrCat("a partition of the transaction is not ready: ", cause.message()));
  failed.set_retry_after_ms(cause.retry_after_ms());
  return failed;
}

}  // namespace

TransactionHome::TransactionHome(const LeaderParts& leader, TransactionParticipant& participant)
    : leader_(leader), context_(leader.context), participant_(participant) {
  for (const auto& [attempt, bytes] : context_.state.transactions().commits()) {
    node::v1::TransactionStep record;
    if (!record.ParseFromString(bytes) || !IsStaged(record)) continue;
    Running& running = running_[attempt];
    running.waiting.pending.request = record.caller();
    running.waiting.slice = ReceiptSliceOf(HomeOfAttempt(attempt));
    running.transaction = record.transaction();
    if (!record.caller().transact_write().request_token().empty()) running.digest = record.digest();
    running.commit.set_kind(node::v1::TransactionStep::KIND_COMMIT);
    running.commit.set_attempt(attempt);
    *running.commit.mutable_keys() = record.keys();
    running.phase = Phase::kRecovering;
    running.is_answered = running.is_staged = running.is_stalled = true;
    if (!MUTANT("retry-passes-staged")) attempts_.insert(running.transaction);
  }
}

void TransactionHome::Execute(WaitingRequest waiting) {
  data::v1::Request& request = waiting.pending.request;
  std::string transaction = TransactionId(request);
  if (attempts_.contains(transaction)) {
    RARE_BRANCH("transaction: a request waits for a running attempt");
    return context_.waiters.Wait(WaitReason::kAttempt, transaction, {std::move(waiting)});
  }
  const TransactionPlan plan = PlanTransaction(request, [this](const data::v1::Request& action) {
    data::v1::Response error;
    return context_.state.FindTable(action, /*is_current=*/true, &error);
  });
  if (plan.refusal.has_value())
    return leader_.dispatch(std::move(waiting), Unchanging(*plan.refusal), 0);
  const model::TokenRange& range = *context_.state.stored().range;
  const model::Token home =
      client::HomeToken(request.transact_write(), model::TokenInKey(plan.keys.front()));
  if (const absl::Status owned = CheckToken(home, range); !owned.ok()) {
    return context_.requests.AnswerWaiting(waiting, StatusResponse(owned));
  }
  waiting.slice = ReceiptSliceOf(home);
  std::optional<uint64_t> digest;
  if (!request.transact_write().request_token().empty()) {
    digest = DigestOfActions(request.transact_write());
    if (AnswerFromReceipt(waiting, transaction, *digest)) return;
  }
  if (!leader_.holds.empty() && leader_.holds.Await(waiting, plan.keys)) return;
  const auto is_here = [&range](const std::string& key) {
    return range.Contains(model::TokenInKey(key));
  };
  const bool is_whole = std::ranges::all_of(plan.keys, is_here);
  for (int i = 0; is_whole && i < std::ssize(plan.keys); ++i) {
    const data::v1::Request& action = request.transact_write().actions(i);
    // The checks of a Redis batch only name the keys that its commands may write.
    const bool shares = action.has_check() && request.transact_write().redis_batch().empty();
    if (participant_.AwaitReservation(waiting, plan.keys[i], action) ||
        participant_.AwaitLock(waiting, plan.keys[i], transaction, /*is_ordered=*/true, shares)) {
      return;
    }
  }
  if (!request.transact_write().redis_batch().empty())
    return ExecuteRedisBatch(leader_, participant_, plan, std::move(waiting));
  if (is_whole) {
    std::optional<Mutation> receipt;
    if (digest.has_value()) receipt = ReceiptOf(transaction, *digest);
    if (participant_.ExecuteWhole(waiting, std::move(receipt))) return;
  }
  node::v1::TransactionStep prepare;
  for (const std::string& key : plan.keys) prepare.add_keys()->set_key(key);
  prepare.mutable_actions()->Swap(request.mutable_transact_write()->mutable_actions());
  Running running{std::move(waiting), std::move(transaction), plan.limits, digest, home,
                  context_.Now(),     std::move(prepare),     plan.tables};
  if (auto refusal = CheckCapacity(running))
    return leader_.dispatch(std::move(running.waiting), {.response = *std::move(refusal)}, 0);
  Start(std::move(running));
}

bool TransactionHome::AnswerFromReceipt(WaitingRequest& waiting, const std::string& transaction,
                                        uint64_t digest) {
  const int64_t now_us = leader_.pipeline.ElapsedMicros();
  const int64_t current = now_us / kReceiptPeriodMicros;
  for (int64_t period = current; period >= std::max<int64_t>(current - 1, 0); --period) {
    uint64_t seen_batch = 0;
    const auto bytes = leader_.pipeline.CurrentItem(ReceiptKey(period, transaction), &seen_batch);
    node::v1::Receipt receipt;
    if (bytes.ok() && !bytes->has_value()) continue;
    if (!bytes.ok() || !receipt.ParseFromString(**bytes)) {
      context_.state.store().MarkDamaged(bytes.ok() ? absl::DataLossError("malformed receipt")
                                                    : bytes.status());
      context_.requests.AnswerWaiting(waiting, StorageDamaged());
      return true;
    }
    if (now_us - receipt.elapsed_us() > kReceiptPeriodMicros || MUTANT("request-token-forgotten"))
      return false;
    data::v1::Response response;
    response.set_replayed(true);
    if (receipt.digest() != digest) {
      response = ErrorResponse(
          data::v1::ERROR_TOKEN_MISMATCH,
          "The request token was used with different actions in the last ten minutes");
    }
    leader_.dispatch(std::move(waiting), Unchanging(std::move(response)), seen_batch);
    return true;
  }
  return false;
}

Mutation TransactionHome::ReceiptOf(const std::string& transaction, uint64_t digest) const {
  node::v1::Receipt receipt;
  receipt.set_digest(digest);
  receipt.set_elapsed_us(leader_.pipeline.ElapsedMicros());
  return {.key = ReceiptKey(receipt.elapsed_us() / kReceiptPeriodMicros, transaction),
          .value = receipt.SerializeAsString()};
}

void TransactionHome::Start(Running running) {
  const std::string attempt =
      AttemptId(running.home, context_.group, leader_.term, ++last_attempt_);
  CHECK(!running_.contains(attempt));
  if (running.transaction.empty()) running.transaction = attempt;
  running.waiting.reservation = nullptr;
  running.phase = Phase::kPreparing;
  running.awaited = 0;
  running.is_tentative = false;
  running.locked.clear();
  running.unlocked.clear();
  running.response.Clear();
  running.commit.Clear();
  running.commit.set_kind(node::v1::TransactionStep::KIND_COMMIT);
  running.commit.set_attempt(attempt);
  *running.commit.mutable_keys() = running.prepare.keys();
  running.is_staged = MayStage(running);
  if (running.is_staged) {
    RARE_BRANCH("transaction: its record is staged");
    const node::v1::TransactionStep record = StagedRecordOf(
        running.commit, running.waiting.pending.request, running.transaction, running.digest);
    Evaluation staging{
        .mutations = {{.key = CommitKey(attempt), .value = record.SerializeAsString()}}};
    leader_.pipeline.AddMutations(staging);
    running.staged_batch = leader_.pipeline.Building().number;
  }
  attempts_.insert(running.transaction);
  running_.emplace(attempt, std::move(running));
  PrepareNext(attempt);
}

// A staged record costs an entry, and an abort a further one. That pays only while the home waits
// for the disk or the network, and attempts succeed. A recovery does not know the items' sizes, so
// no sum of them may exceed the limit.
bool TransactionHome::MayStage(const Running& running) const {
  return (running_.empty() || leader_.pipeline.overlaps()) && has_last_succeeded_ &&
         running.contended.empty() && context_.requests.TakesWrites() &&
         std::ranges::none_of(running.tables,
                              [](const auto& table) { return table->schema.large_items; }) &&
         client::CheckTransactionBytes(running.tables.size() * model::kItemBytesMax, running.limits)
             .ok() &&
         MayAnswerAtCommitPoint(running);
}

// A seal gives the record to a child, whose leader may decide while this one still leads.
void TransactionHome::AnswerWhenConfirmed(const Running& running) {
  if (leader_.pipeline.has_seal()) return;
  const auto answer = [this, attempt = running.commit.attempt()] {
    const auto found = running_.find(attempt);
    if (found == running_.end() || found->second.is_answered) return;
    // The log may have refused the staged record.
    if (!context_.state.transactions().commits().contains(attempt) && !MUTANT("answers-unstaged"))
      return;
    if (!MayAnswerAtCommitPoint(found->second)) return;
    RARE_BRANCH("transaction: it is answered before its commit record");
    found->second.is_answered = true;
    context_.requests.AnswerWaiting(found->second.waiting, found->second.response);
  };
  if (MUTANT("staged-answer-unconfirmed") || MUTANT("answers-unstaged")) return answer();
  WriteOutcome confirmation;
  confirmation.observer = [answer, post = leader_.make_poster()](const data::v1::Response& read) {
    if (read.error() == data::v1::ERROR_NONE) post(answer);
  };
  leader_.replies.Add(std::move(confirmation), {},
                      leader_.pipeline.Holds(running.staged_batch) ? running.staged_batch : 0);
}

void TransactionHome::Recover(const std::string& attempt) {
  SendStep(leader_, InspectionOf(running_.at(attempt).commit), kFinishTimeout,
           [this, attempt](const std::vector<data::v1::Response>& responses) {
             Running& running = running_.at(attempt);
             const Inspected found = TakeInspection(responses, running.commit);
             running.is_stalled = found == Inspected::kUnknown;
             if (running.is_stalled) return;
             if (found == Inspected::kAllLocked) {
               RARE_BRANCH("transaction: a new leader commits a staged attempt");
               return Commit(running);
             }
             RARE_BRANCH("transaction: a new leader aborts a staged attempt");
             running.response.set_error(data::v1::ERROR_UNAVAILABLE);
             Abort(running);
           });
}

void TransactionHome::Log(Running& running, WriteOutcome outcome, Evaluation records,
                          void (TransactionHome::*then)(const std::string&,
                                                        const data::v1::Response&)) {
  running.is_stalled = !context_.requests.EndsTransactions();
  if (running.is_stalled) return;
  outcome.observer = [this, attempt = running.commit.attempt(), then,
                      post = leader_.make_poster()](const data::v1::Response& logged) {
    post([this, attempt, then, logged] { (this->*then)(attempt, logged); });
  };
  leader_.pipeline.AddWrite(std::move(outcome), std::move(records),
                            running.waiting.pending.request.session().lowest_outstanding());
}

// The contended keys come first, one by one in ascending order, and only they wait. An attempt thus
// never waits for a key below one that it holds, which rules out a deadlock.
void TransactionHome::PrepareNext(const std::string& attempt) {
  Running& running = running_.at(attempt);
  CHECK(running.phase == Phase::kPreparing);
  CHECK_LE(running.awaited, running.contended.size());
  node::v1::TransactionStep step;
  step.set_kind(node::v1::TransactionStep::KIND_PREPARE);
  step.set_attempt(attempt);
  step.set_transaction(running.transaction);
  const auto add = [&](int place) {
    *step.add_keys() = running.prepare.keys(place);
    *step.add_actions() = running.prepare.actions(place);
  };
  const bool is_last = running.awaited == running.contended.size();
  if (is_last) {
    for (int place = 0; place < running.prepare.keys_size(); ++place) {
      if (!running.contended.contains(running.prepare.keys(place).key())) add(place);
    }
    if (step.keys().empty()) return Prepared(attempt);
    running.is_tentative =
        HolderElapsed(running.began, context_.Now()) < kContentionTimeout &&
        context_.requests.TimeLeft(running.waiting.pending) >= kContentionTimeout;
    step.set_is_tentative(running.is_tentative);
  } else {
    add(std::next(running.contended.begin(), static_cast<int>(running.awaited++))->second);
    step.set_waits(HolderElapsed(running.began, context_.Now()) < kContentionTimeout);
  }
  const Duration timeout =
      std::min(kPrepareTimeout + step.keys_size() / 1000 * kPrepareTimePerThousandKeys,
               context_.requests.TimeLeft(running.waiting.pending));
  SendStep(leader_, std::move(step), timeout,
           [this, attempt, is_last](std::vector<data::v1::Response> answers) {
             const bool goes_on = !is_last && answers.front().error() == data::v1::ERROR_NONE;
             std::ranges::move(answers, std::back_inserter(running_.at(attempt).answers));
             goes_on ? PrepareNext(attempt) : Prepared(attempt);
           });
}

// Returns true if the attempt has met locks that it did not wait for. Even beside a false condition
// they need another attempt, because the reasons would otherwise blame a committed transaction.
bool TransactionHome::TakeContendedKeys(Running& running) const {
  if (running.response.error() != data::v1::ERROR_TRANSACTION_CANCELED || !running.is_tentative)
    return false;
  for (int place = 0; place < running.response.results_size(); ++place) {
    const data::v1::Error error = running.response.results(place).error();
    if (error == data::v1::ERROR_NONE || error == data::v1::ERROR_CONDITION_FAILED) continue;
    if (error != data::v1::ERROR_TRANSACTION_CONFLICT ||
        !running.contended.emplace(running.prepare.keys(place).key(), place).second) {
      return false;
    }
  }
  return running.contended.size() > running.awaited;
}

void TransactionHome::Prepared(const std::string& attempt) {
  Running& running = running_.at(attempt);
  CHECK(running.phase == Phase::kPreparing);
  CHECK(!running.answers.empty());
  const std::vector<data::v1::Response> answers = std::exchange(running.answers, {});
  const auto count = static_cast<uint64_t>(running.commit.keys_size());
  for (uint64_t i = 0; i < count; ++i) running.response.add_results()->set_id(i);
  const data::v1::Response* worst = &answers.front();
  size_t item_bytes = 0;
  for (const data::v1::Response& answer : answers) {
    if (RankOfPrepareError(answer.error()) > RankOfPrepareError(worst->error())) worst = &answer;
    running.commit.set_commit_time_us(std::max(running.commit.commit_time_us(), answer.time_us()));
    for (const data::v1::Response& result : answer.results()) {
      if (result.id() >= count) continue;
      const int place = static_cast<int>(result.id());
      (answer.error() == data::v1::ERROR_NONE ? running.locked : running.unlocked)
          .insert(result.id());
      running.commit.mutable_keys(place)->set_lock_index(answer.item_version());
      item_bytes += result.item_bytes();
      *running.response.mutable_results(place) = result;
    }
  }
  const absl::Status fits = client::CheckTransactionBytes(item_bytes, running.limits);
  if (worst->error() == data::v1::ERROR_TRANSACTION_CANCELED) {
    client::MarkCanceled(&running.response);
  } else if (DecidesTransaction(worst->error())) {
    running.response = *worst;
  } else if (running.locked.size() != count) {
    RARE_BRANCH("transaction: a participant does not answer");
    running.response = AttemptFailed(*worst);
  } else if (!fits.ok()) {
    running.response = StatusResponse(fits);
  } else if (!context_.requests.EndsTransactions()) {
    running.response = context_.requests.NoWrites();
  } else if (auto refusal = CheckCapacity(running)) {
    running.response = *std::move(refusal);
  } else {
    ChargeCapacity(running);
    Commit(running);
    if (running.is_staged) AnswerWhenConfirmed(running);
    return;
  }
  Abort(running);
}

// It runs again before the commit, because concurrent transactions all pass at their start.
std::optional<data::v1::Response> TransactionHome::CheckCapacity(const Running& running) const {
  for (int place = 0; place < running.prepare.actions_size(); ++place) {
    CapacityLimits* const capacity = context_.CapacityOf(running.prepare.actions(place));
    if (capacity == nullptr) continue;
    if (auto refusal = capacity->CheckWrite(running.tables[place]->schema)) return refusal;
  }
  return std::nullopt;
}

// If each participant charged its part, refused attempts would use up the capacity of the others.
void TransactionHome::ChargeCapacity(const Running& running) const {
  for (int place = 0; place < running.response.results_size(); ++place) {
    if (CapacityLimits* const capacity = context_.CapacityOf(running.prepare.actions(place)))
      capacity->ChargeWrite(running.tables[place]->schema,
                            running.response.results(place).capacity(), 2);
  }
}

void TransactionHome::Commit(Running& running) {
  running.phase = Phase::kCommitting;
  const std::string& attempt = running.commit.attempt();
  if (running.is_staged && MUTANT("commit-precedes-record"))
    SendStep(leader_, running.commit, kFinishTimeout, [](const auto&) {});
  Evaluation records{.kind = Evaluation::Kind::kEffect};
  if (!MUTANT("commit-not-recorded")) {
    records.mutations.push_back(
        {.key = CommitKey(attempt), .value = running.commit.SerializeAsString()});
  }
  if (running.digest.has_value())
    records.mutations.push_back(ReceiptOf(running.transaction, *running.digest));
  WriteOutcome outcome{.call = CallToRecord(running.waiting.pending.request, running.response),
                       .slice = running.waiting.slice};
  if (running.waiting.sequence().first != 0) outcome.sequence = running.waiting.sequence();
  Log(running, std::move(outcome), std::move(records), &TransactionHome::Committed);
  DeleteFinished();
}

// Within the term, an error means that the log has refused the record.
void TransactionHome::Committed(const std::string& attempt, const data::v1::Response& logged) {
  Running& running = running_.at(attempt);
  CHECK(running.phase == Phase::kCommitting);
  if (logged.error() != data::v1::ERROR_NONE) {
    running.is_stalled = running.is_staged;
    if (running.is_staged) return;
    running.response = AttemptFailed(logged);
    running.locked.clear();
    return Abort(running);
  }
  running.phase = Phase::kCommitted;
  running.committed = context_.Now();
  CountTransaction(context_, running.response);
  SendCommit(running.commit, kFinishTimeout);
  if (running.is_answered || MayAnswerAtCommitPoint(running)) Conclude(attempt);
}

// Global indexes and the stamps of global tables come from the participants' commits. With a single
// replica, even an eventually consistent read, which ignores locks, sees every acknowledged write.
bool TransactionHome::MayAnswerAtCommitPoint(const Running& running) const {
  const ReplicaPointer replica = leader_.replica.lock();
  if (replica == nullptr || replica->view().configuration.voters.size() == 1) {
    return false;
  }
  return std::ranges::all_of(running.commit.keys(), [this](const node::v1::LockedKey& locked) {
    const auto table = context_.state.tables().find(model::TableInKey(locked.key()));
    return table != context_.state.tables().end() && table->second->schema.global_indexes.empty() &&
           table->second->replication.id == 0;
  });
}

Duration TransactionHome::TimeToFinish(const Running& running) const {
  return kFinishTimeout - HolderElapsed(running.committed, context_.Now());
}

bool TransactionHome::IsCommitting() const {
  return std::ranges::any_of(running_, [](const auto& each) {
    return each.second.phase == Phase::kCommitting || each.second.phase == Phase::kCommitted;
  });
}

// A round fails at once when a participant has split. A caller that still waits gets the next
// round, because global indexes receive the transaction only from the participants. After
// kFinishTimeout it gets its answer anyway, and its reads wait for the locks.
void TransactionHome::SendCommit(node::v1::TransactionStep commit, Duration timeout) {
  const std::string attempt = commit.attempt();
  CHECK(!committing_.contains(attempt)) << "two rounds of one commit";
  CHECK(!running_.contains(attempt) || running_.at(attempt).phase == Phase::kCommitted)
      << "a COMMIT step precedes its record";
  committing_.insert(attempt);
  SendStep(leader_, std::move(commit), timeout,
           [this, attempt](const std::vector<data::v1::Response>& answers) {
             const auto is_ok = [](const data::v1::Response& answer) {
               return answer.error() == data::v1::ERROR_NONE;
             };
             const bool is_applied = std::ranges::all_of(answers, is_ok);
             if (is_applied) {
               if (finished_.empty()) first_finished_ = context_.Now();
               finished_.push_back(attempt);
             } else {
               committing_.erase(attempt);
             }
             const auto running = running_.find(attempt);
             if (running != running_.end() &&
                 (is_applied || TimeToFinish(running->second) <= Duration(0))) {
               Conclude(attempt);
             }
           });
}

// The answer waits for the participants that are known to hold locks, so that an immediate retry
// does not conflict with them. It does not wait for a participant that may be down.
void TransactionHome::Abort(Running& running) {
  CHECK(running.phase != Phase::kCommitted);
  if (running.is_staged && !MUTANT("abort-is-not-logged")) {
    // A late PREPARE could otherwise complete the locks, and another leader would commit.
    running.phase = Phase::kUnstaging;
    return Log(running, {}, {.mutations = {{.key = CommitKey(running.commit.attempt())}}},
               &TransactionHome::Unstaged);
  }
  running.phase = Phase::kAborting;
  const std::string attempt = running.commit.attempt();
  node::v1::TransactionStep certain;
  certain.set_kind(node::v1::TransactionStep::KIND_ABORT);
  certain.set_attempt(attempt);
  node::v1::TransactionStep uncertain = certain;
  for (int i = 0; i < running.commit.keys_size(); ++i) {
    if (running.unlocked.contains(i)) continue;
    (running.locked.contains(i) ? certain : uncertain)
        .add_keys()
        ->set_key(running.commit.keys(i).key());
  }
  if (!uncertain.keys().empty())
    SendStep(leader_, std::move(uncertain), kFinishTimeout, [](const auto&) {});
  if (certain.keys().empty()) return Conclude(attempt);
  SendStep(leader_, std::move(certain), kFinishTimeout,
           [this, attempt](const auto&) { Conclude(attempt); });
}

void TransactionHome::Unstaged(const std::string& attempt, const data::v1::Response& logged) {
  Running& running = running_.at(attempt);
  running.is_stalled = running.is_staged = logged.error() != data::v1::ERROR_NONE;
  if (!running.is_staged) Abort(running);
}

void TransactionHome::Conclude(const std::string& attempt) {
  CHECK(running_.contains(attempt));
  Running running = std::move(running_.extract(attempt).mapped());
  const bool has_succeeded = running.response.error() == data::v1::ERROR_NONE;
  CHECK(running.phase == (has_succeeded ? Phase::kCommitted : Phase::kAborting))
      << "the answer contradicts the outcome";
  has_last_succeeded_ = has_succeeded;
  if (TakeContendedKeys(running)) {
    RARE_BRANCH("transaction: it starts again, and waits for locks");
    return Start(std::move(running));
  }
  attempts_.erase(running.transaction);
  if (running.is_answered) return leader_.blocked.Wake(WaitReason::kAttempt, running.transaction);
  if (running.response.error() == data::v1::ERROR_TRANSACTION_CANCELED) ChargeCapacity(running);
  if (DecidesTransaction(running.response.error())) {
    CountTransaction(context_, running.response);
    leader_.dispatch(std::move(running.waiting), Unchanging(std::move(running.response)), 0);
  } else if (running.response.error() == data::v1::ERROR_RESOURCE_EXHAUSTED) {
    leader_.dispatch(std::move(running.waiting), {.response = std::move(running.response)}, 0);
  } else {
    context_.requests.AnswerWaiting(running.waiting, std::move(running.response));
  }
  leader_.blocked.Wake(WaitReason::kAttempt, running.transaction);
}

void TransactionHome::Resolve(WaitingRequest waiting, const std::string& attempt) {
  data::v1::Response response;
  const bool has_record = context_.state.transactions().commits().contains(attempt);
  const auto found = running_.find(attempt);
  const bool is_staged = found != running_.end() && found->second.is_staged;
  response.set_replayed(is_staged ? found->second.phase != Phase::kPreparing &&
                                        found->second.phase != Phase::kUnstaging
                                  : has_record);
  response.set_found(has_record || found != running_.end());
  leader_.dispatch(std::move(waiting), Unchanging(std::move(response)), 0);
}

void TransactionHome::DeleteFinished() {
  while (!finished_.empty() && context_.requests.EndsTransactions() &&
         !leader_.pipeline.MustDefer()) {
    CHECK(committing_.contains(finished_.back()) && !running_.contains(finished_.back()));
    Evaluation deletion{.mutations = {{.key = CommitKey(finished_.back())}}};
    leader_.pipeline.AddMutations(deletion);
    committing_.erase(finished_.back());
    finished_.pop_back();
  }
}

void TransactionHome::Maintain() {
  if (!finished_.empty() && WaiterElapsed(first_finished_, context_.Now()) >= kRecordDeletionDelay)
    DeleteFinished();
  std::vector<std::string> stalled;
  for (auto& [attempt, running] : running_) {
    if (std::exchange(running.is_stalled, false)) stalled.push_back(attempt);
    if (running.phase == Phase::kCommitted && !committing_.contains(attempt))
      SendCommit(running.commit, TimeToFinish(running));
  }
  for (const std::string& attempt : stalled) {
    Running& running = running_.at(attempt);
    if (running.phase == Phase::kRecovering) {
      Recover(attempt);
    } else {
      running.phase == Phase::kCommitting ? Commit(running) : Abort(running);
    }
  }
  size_t repeated = 0;
  for (const auto& [attempt, bytes] : context_.state.transactions().commits()) {
    if (running_.contains(attempt) || committing_.contains(attempt) ||
        leader_.pipeline.IsPending(CommitKey(attempt)))
      continue;
    if (++repeated > kRepeatedCommitsMax) return;
    node::v1::TransactionStep commit;
    if (!commit.ParseFromString(bytes)) {
      return context_.state.store().MarkDamaged(absl::DataLossError("malformed commit record"));
    }
    if (MUTANT("abort-is-not-logged") && IsStaged(commit)) continue;
    CHECK(!IsStaged(commit)) << "a staged attempt is not running";
    RARE_BRANCH("transaction: a commit is repeated");
    SendCommit(std::move(commit), kFinishTimeout);
  }
}

void TransactionHome::End(const data::v1::Response& why) {
  for (auto& [attempt, running] : std::exchange(running_, {})) {
    if (running.is_answered) continue;
    data::v1::Response response = running.phase == Phase::kCommitted ? running.response : why;
    if (running.phase == Phase::kCommitting ||
        (running.is_staged && running.phase != Phase::kCommitted)) {
      response = ErrorResponse(data::v1::ERROR_UNKNOWN_OUTCOME,
                               "leadership ended before the outcome was known");
    }
    context_.requests.AnswerWaiting(running.waiting, std::move(response));
  }
}

}  // namespace ringleader
