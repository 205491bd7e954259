#include "node/partition/transaction/transaction_participant.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "node/execution/change_records.h"
#include "node/execution/index_reads.h"
#include "node/execution/reads.h"
#include "node/execution/stamps.h"
#include "node/partition/transaction/step_sender.h"
#include "node/partition/write/space_balance.h"
#include "node/storage/transaction_records.h"

namespace ringleader {
namespace {

using node::v1::TransactionStep;

constexpr Duration kResolveTimeout = std::chrono::seconds(3);

Evaluation Rejection(data::v1::Response response,
                     Evaluation::Kind kind = Evaluation::Kind::kNothing) {
  return {.kind = kind, .response = std::move(response)};
}

bool Writes(const Evaluation& action) { return action.kind == Evaluation::Kind::kEffect; }

Mutation LockOf(Evaluation& action, const TransactionStep& step, bool is_shared) {
  node::v1::Lock lock;
  lock.set_attempt(step.attempt());
  lock.set_transaction(step.transaction());
  if (Writes(action)) {
    std::optional<std::string>& item = action.mutations.front().value;
    lock.set_change(item.has_value() ? node::v1::Lock::CHANGE_PUT : node::v1::Lock::CHANGE_DELETE);
    if (item.has_value()) lock.set_item(*std::move(item));
  }
  CHECK(!is_shared || !Writes(action));
  return {.key = is_shared ? SharedLockKey(action.key(), step.attempt()) : LockKey(action.key()),
          .value = lock.SerializeAsString()};
}

}  // namespace

void CountTransaction(const ReplicaContext& context, const data::v1::Response& outcome) {
  BackgroundWork* const background = context.place.background;
  if (background == nullptr) return;
  const auto conflicts = [](const data::v1::Response& result) {
    return result.error() == data::v1::ERROR_TRANSACTION_CONFLICT ||
           result.error() == data::v1::ERROR_ITEM_CHANGED;
  };
  if (outcome.error() == data::v1::ERROR_NONE) {
    background->transactions_committed.Add();
  } else if (std::ranges::any_of(outcome.results(), conflicts)) {
    background->transactions_conflicted.Add();
  } else {
    background->transactions_canceled.Add();
  }
}

void TransactionParticipant::Fail(WaitingRequest& waiting, const absl::Status& damage) {
  context_.state.store().MarkDamaged(damage);
  context_.requests.AnswerWaiting(waiting, StorageDamaged());
}

std::optional<HeldLock> TransactionParticipant::FindConflict(const std::string& key, bool shares,
                                                             uint64_t* seen) const {
  return shares ? leader_.locks.FindExclusive(key, seen) : leader_.locks.Find(key, seen);
}

absl::StatusOr<bool> TransactionParticipant::IsUnchanged(const std::string& key,
                                                         const data::v1::Unchanged& unchanged,
                                                         uint64_t* seen) {
  if (const Overlay::Version* pending = leader_.pipeline.FindPending(key)) {
    *seen = std::max(*seen, pending->batch);
    return false;
  }
  ASSIGN_OR_RETURN(const data::v1::Response item, ReadWholeItem(key, context_.state.store()));
  return context_.state.transactions().IsUnchanged(key, item.item_version(), unchanged);
}

absl::Status TransactionParticipant::EvaluateOne(const data::v1::Request& action,
                                                 const TableInfo& table,
                                                 const TransactionStep* step,
                                                 Evaluated& evaluated) {
  uint64_t* const seen = &evaluated.seen_batch;
  CapacityLimits* const capacity = context_.CapacityOf(action);
  std::optional<data::v1::Request> measured;
  if (capacity != nullptr) {
    if (auto refusal = capacity->CheckWrite(table.schema, /*is_step=*/step != nullptr)) {
      evaluated.rejection = Rejection(*std::move(refusal), Evaluation::Kind::kRefused);
      return absl::OkStatus();
    }
    measured.emplace(action).set_wants_capacity(true);
  }
  const ReadCurrent current = [this, seen](const std::string& key) {
    return leader_.pipeline.CurrentItem(key, seen);
  };
  const auto now = [this] { return context_.LatestMicros(); };
  ASSIGN_OR_RETURN(Evaluation evaluation,
                   EvaluateAction(measured.has_value() ? *measured : action, table,
                                  *context_.state.stored().range, current, now));
  if (table.replication.id != 0) {
    RETURN_IF_ERROR(StampRequest(action, table, leader_.pipeline.NextTimeMicros(),
                                 /*is_expiry=*/false, current, evaluation));
  }
  if (evaluation.kind == Evaluation::Kind::kRefused) {
    evaluated.rejection = std::move(evaluation);
    return absl::OkStatus();
  }
  const std::string& key = evaluation.key();
  data::v1::Response& result = *evaluated.response.add_results();
  result = std::move(evaluation.response);
  if (capacity != nullptr) evaluated.charges.emplace_back(&table.schema, result.capacity());
  if (action.wants_collection_bytes()) {
    result.set_collection_bytes(CollectionBytes(table.schema, key, context_.state.store()));
  }
  if (action.has_unchanged()) {
    ASSIGN_OR_RETURN(const bool holds, IsUnchanged(key, action.unchanged(), seen));
    if (!holds) result = ItemChanged();
  }
  if (auto own =
          step == nullptr ? std::nullopt : leader_.locks.FindOf(step->attempt(), key, seen)) {
    evaluated.own_locks.push_back(*std::move(own));
  } else if (std::optional<HeldLock> lock = FindConflict(key, action.has_check(), seen)) {
    result = TransactionConflict();
    if (step != nullptr && lock->transaction == step->transaction())
      evaluated.earlier_lock = {key, *std::move(lock)};
  } else if (step != nullptr && step->is_tentative() && action.has_check() &&
             leader_.locks.HasWaitingWriter(key)) {
    // The next attempt waits behind the writer, and holds no lock on a higher key meanwhile.
    result = TransactionConflict();
  }
  result.set_id(action.id());
  evaluated.actions.push_back(std::move(evaluation));
  return absl::OkStatus();
}

absl::StatusOr<TransactionParticipant::Evaluated> TransactionParticipant::Evaluate(
    const Actions& actions, const TransactionStep* step) {
  Evaluated evaluated;
  client::TransactionLimits limits;
  size_t item_bytes = 0;
  for (const data::v1::Request& action : actions) {
    data::v1::Response error;
    const auto table = context_.state.FindTable(action, /*is_current=*/true, &error);
    const uint64_t ending =
        table == nullptr ? 0 : leader_.pipeline.BatchOf({table->record.id, kRetiring});
    if (table == nullptr || ending != 0) {
      return Evaluated{.rejection = Rejection(TableOfActionNotFound(action.id())),
                       .seen_batch = ending};
    }
    if (step != nullptr && ending_tables_.contains(table->record.id)) {
      return Evaluated{.rejection = Rejection(
                           ErrorResponse(data::v1::ERROR_UNAVAILABLE, "the table is being deleted"),
                           Evaluation::Kind::kRefused)};
    }
    RETURN_IF_ERROR(EvaluateOne(action, *table, step, evaluated));
    if (evaluated.rejection.has_value()) return evaluated;
    if (table->schema.large_items) limits = client::LimitsOfTransaction(table->schema);
    item_bytes += evaluated.response.results().rbegin()->item_bytes();
    if (const absl::Status fits = client::CheckTransactionBytes(item_bytes, limits); !fits.ok()) {
      evaluated.rejection = Rejection(StatusResponse(fits));
      return evaluated;
    }
  }
  const auto failed = [](const data::v1::Response& result) {
    return result.error() != data::v1::ERROR_NONE;
  };
  if (std::ranges::any_of(evaluated.response.results(), failed)) {
    client::MarkCanceled(&evaluated.response);
    evaluated.rejection = Rejection(std::move(evaluated.response));
  }
  return evaluated;
}

bool TransactionParticipant::HasSpace(WaitingRequest& waiting, const Evaluated& evaluated) {
  SpaceBalance space(context_.requests, leader_.pipeline);
  for (const Evaluation& action : evaluated.actions) {
    if (const absl::Status read = space.Add(action); !read.ok()) {
      Fail(waiting, read);
      return false;
    }
  }
  if (space.Fits()) return true;
  context_.requests.RefuseForSpace(waiting);
  return false;
}

// All keys are reserved while the request waits for one of them. Otherwise a hot key could be
// leased again each time that the request waits for another.
bool TransactionParticipant::PassGate(WaitingRequest& waiting, const Evaluated& evaluated) {
  if (!HasSpace(waiting, evaluated)) return false;
  std::optional<std::string> blocked;
  int blocked_place = 0;
  for (int place = 0; place < std::ssize(evaluated.actions); ++place) {
    const Evaluation& action = evaluated.actions[place];
    uint64_t seen = 0;
    CHECK(!FindConflict(action.key(), /*shares=*/!Writes(action), &seen).has_value())
        << "a transaction passes a lock";
    if (!Writes(action)) continue;
    if (leader_.indexes.IsBacklogFull() && action.ChangesGlobalIndex()) {
      leader_.dispatch(std::move(waiting), {.response = leader_.indexes.BacklogFull()}, 0);
      return false;
    }
    std::optional<std::string> key = leader_.leases.EnterGate(action.key());
    if (blocked.has_value()) continue;
    blocked = std::move(key);
    blocked_place = place;
  }
  if (!blocked.has_value()) return true;
  if (waiting.lease_wait == WaitingRequest::LeaseWait::kOver) {
    // After a conflict, the home releases the other locks and waits for this key first.
    RARE_BRANCH("transaction: it releases its locks to wait for a lease");
    data::v1::Response response;
    for (const data::v1::Response& result : evaluated.response.results())
      response.add_results()->set_id(result.id());
    response.mutable_results(blocked_place)->MergeFrom(TransactionConflict());
    client::MarkCanceled(&response);
    leader_.dispatch(std::move(waiting), Rejection(std::move(response)), evaluated.seen_batch);
    return false;
  }
  RARE_BRANCH("transaction: it waits for leases");
  std::vector<std::string> keys;
  for (const Evaluation& action : evaluated.actions) {
    if (Writes(action)) keys.push_back(action.key());
  }
  waiting.reservation = leader_.locks.Reserve(std::move(keys));
  leader_.blocked.Park(leader_.replica.lock(), std::move(waiting), *blocked);
  return false;
}

bool TransactionParticipant::ExecuteWhole(WaitingRequest& waiting,
                                          std::optional<Mutation> receipt) {
  return ExecuteActions(waiting, waiting.pending.request.transact_write().actions(), std::nullopt,
                        std::move(receipt));
}

bool TransactionParticipant::ExecuteActions(WaitingRequest& waiting, const Actions& actions,
                                            std::optional<data::v1::Response> success,
                                            std::optional<Mutation> receipt) {
  absl::StatusOr<Evaluated> evaluated = Evaluate(actions, nullptr);
  if (!evaluated.ok()) {
    Fail(waiting, evaluated.status());
    return true;
  }
  // Only a final evaluation is charged. Otherwise the next would be refused for this one's debt.
  const auto charge = [&] {
    for (const auto& [table, units] : evaluated->charges)
      context_.place.capacity->ChargeWrite(*table, units, 2);
  };
  if (evaluated->rejection.has_value()) {
    if (evaluated->rejection->response.error() == data::v1::ERROR_TRANSACTION_CANCELED) charge();
    CountTransaction(context_, evaluated->rejection->response);
    leader_.dispatch(std::move(waiting), *std::move(evaluated->rejection), evaluated->seen_batch);
    return true;
  }
  size_t bytes = 0;
  for (const Evaluation& action : evaluated->actions)
    bytes += Writes(action) ? action.MutationBytes() : 0;
  if (bytes > kMutationBytesMax) return false;
  if (!PassGate(waiting, *evaluated)) return true;
  charge();
  ReleaseReservations(actions, *evaluated);
  Evaluation whole{.response = std::move(success.has_value() ? *success : evaluated->response)};
  for (Evaluation& action : evaluated->actions) {
    whole.has_global_index |= action.has_global_index;
    if (!Writes(action)) continue;
    for (Mutation& mutation : action.mutations) whole.mutations.push_back(std::move(mutation));
  }
  if (receipt.has_value()) whole.mutations.push_back(*std::move(receipt));
  whole.kind = whole.mutations.empty() ? Evaluation::Kind::kNothing : Evaluation::Kind::kEffect;
  CountTransaction(context_, whole.response);
  leader_.dispatch(std::move(waiting), std::move(whole), evaluated->seen_batch);
  return true;
}

// A committed transaction waits for no lock, so waiting for it cannot deadlock. Locks of the same
// transaction have a wait of their own.
bool TransactionParticipant::AwaitLock(WaitingRequest& waiting, const std::string& key,
                                       const std::string& transaction, bool is_ordered,
                                       bool shares) {
  uint64_t seen = 0;
  const std::optional<HeldLock> lock = FindConflict(key, shares, &seen);
  if (!lock.has_value() || lock->transaction == transaction) return false;
  waiting.waits_briefly = true;
  if (!is_ordered || leader_.locks.HasWaitedTooLong(waiting)) {
    const auto known = watched_.find(lock->attempt);
    if (known != watched_.end() && known->second.uncommitted.has_value() &&
        WaiterElapsed(waiting.pending.received, *known->second.uncommitted) >= Duration(0)) {
      return false;
    }
    RARE_BRANCH("transaction: it asks whether a lock has committed");
    Resolve(lock->attempt);
    watched_.at(lock->attempt).awaited_keys.insert(key);
  }
  RARE_BRANCH("transaction: it waits for another's lock");
  leader_.locks.Wait(key, std::move(waiting), shares);
  return true;
}

// Overlapping checks would otherwise keep the item locked for ever. A step that may hold locks on
// higher keys waits only briefly. When its time is over, the check goes ahead of the writer.
bool TransactionParticipant::AwaitWriter(WaitingRequest& waiting, const TransactionStep& step) {
  for (int i = 0; i < step.keys_size(); ++i) {
    const std::string& key = step.keys(i).key();
    uint64_t seen = 0;
    if (!step.actions(i).has_check() || !leader_.locks.HasWaitingWriter(key) ||
        leader_.locks.FindExclusive(key, &seen).has_value() ||
        leader_.locks.FindOf(step.attempt(), key, &seen).has_value()) {
      continue;
    }
    waiting.waits_briefly = !step.waits();
    if (leader_.locks.HasWaitedTooLong(waiting)) return false;
    RARE_BRANCH("transaction: a check waits behind a writer");
    leader_.locks.Wait(key, std::move(waiting), /*shares=*/true);
    return true;
  }
  return false;
}

bool TransactionParticipant::AwaitReservation(WaitingRequest& waiting, const std::string& key,
                                              const data::v1::Request& action) {
  if (!leader_.reservations.Blocks(key, action, waiting.pending)) return false;
  if (leader_.reservations.WaitLeft(waiting.pending) <= Duration(0)) {
    if (leader_.reservations.IsHeldByUpdate(key)) return false;
    leader_.dispatch(std::move(waiting), Rejection(TransactionConflict()), 0);
  } else {
    leader_.reservations.Wait(key, std::move(waiting));
  }
  return true;
}

void TransactionParticipant::ResumeUnreserved() {
  leader_.reservations.Maintain();
  leader_.blocked.ResumeExpired(WaitReason::kReservation);
}

// The attempt may hold locks elsewhere, so it waits only for an update, which needs no other key.
// ITEM_CHANGED keeps its home from starting another.
bool TransactionParticipant::YieldToReservation(WaitingRequest& waiting,
                                                const TransactionStep& step) {
  for (int i = 0; i < step.keys_size(); ++i) {
    const std::string& key = step.keys(i).key();
    if (!leader_.reservations.Blocks(key, step.actions(i), waiting.pending)) continue;
    if (leader_.reservations.IsHeldByUpdate(key)) {
      if (!step.actions(i).has_check() && AwaitReservation(waiting, key, step.actions(i)))
        return true;
      continue;
    }
    data::v1::Response response;
    for (const data::v1::Request& action : step.actions())
      response.add_results()->set_id(action.id());
    response.mutable_results(i)->MergeFrom(ItemChanged());
    client::MarkCanceled(&response);
    leader_.dispatch(std::move(waiting), Rejection(std::move(response)), 0);
    return true;
  }
  return false;
}

void TransactionParticipant::ReleaseReservations(const Actions& actions,
                                                 const Evaluated& evaluated) {
  for (int i = 0; i < actions.size() && !leader_.reservations.empty(); ++i)
    leader_.reservations.ReleaseKey(actions[i], evaluated.actions[i].key());
}

void TransactionParticipant::Prepare(WaitingRequest waiting, const TransactionStep& step) {
  for (int i = 0; i < step.keys_size() && !step.is_tentative(); ++i) {
    if (AwaitLock(waiting, step.keys(i).key(), step.transaction(), step.waits(),
                  step.actions(i).has_check()))
      return;
  }
  if (!step.is_tentative() && AwaitWriter(waiting, step)) return;
  absl::StatusOr<Evaluated> evaluated = Evaluate(step.actions(), &step);
  if (!evaluated.ok()) return Fail(waiting, evaluated.status());
  if (evaluated->earlier_lock.has_value() && !leader_.locks.HasWaitedTooLong(waiting)) {
    RARE_BRANCH("transaction: it meets its own earlier attempt");
    leader_.locks.Wait(evaluated->earlier_lock->first, std::move(waiting), /*shares=*/false);
    return Resolve(evaluated->earlier_lock->second.attempt);
  }
  if (evaluated->rejection.has_value()) {
    return leader_.dispatch(std::move(waiting), *std::move(evaluated->rejection),
                            evaluated->seen_batch);
  }
  if (!evaluated->own_locks.empty())
    return RepeatPrepare(std::move(waiting), *std::move(evaluated));
  if (YieldToReservation(waiting, step)) return;
  if (step.is_tentative() && waiting.lease_wait == WaitingRequest::LeaseWait::kFull)
    waiting.lease_wait = WaitingRequest::LeaseWait::kBrief;
  if (!MUTANT("prepare-skips-gate") && !PassGate(waiting, *evaluated)) return;
  ReleaseReservations(step.actions(), *evaluated);
  Evaluation locking{.kind = Evaluation::Kind::kEffect, .response = std::move(evaluated->response)};
  for (int i = 0; i < step.actions_size(); ++i) {
    Evaluation& action = evaluated->actions[i];
    const bool is_shared = step.actions(i).has_check();
    if (is_shared) leader_.locks.Shared(action.key(), step.attempt());
    locking.mutations.push_back(LockOf(action, step, is_shared));
  }
  if (locking.MutationBytes() > kMutationBytesMax) {
    locking = Rejection(ErrorResponse(data::v1::ERROR_VALIDATION,
                                      "The items of the transaction exceed 14 MiB when encoded"));
  } else {
    leader_.locks.Changed(leader_.pipeline.Building().number);
  }
  leader_.dispatch(std::move(waiting), std::move(locking), evaluated->seen_batch);
}

// Answers a copy of a prepare step with the locks that the first copy took.
void TransactionParticipant::RepeatPrepare(WaitingRequest waiting, Evaluated evaluated) {
  RARE_BRANCH("transaction: a prepare step comes again");
  const HeldLock& first = evaluated.own_locks.front();
  const auto is_with_first = [&first](const HeldLock& lock) { return lock.index == first.index; };
  if (first.index == 0 || evaluated.own_locks.size() != evaluated.actions.size() ||
      !std::ranges::all_of(evaluated.own_locks, is_with_first)) {
    return context_.requests.AnswerWaiting(
        waiting,
        ErrorResponse(data::v1::ERROR_UNAVAILABLE, "the locks of this attempt are changing"));
  }
  evaluated.response.set_item_version(first.index);
  evaluated.response.set_time_us(first.time_us);
  leader_.dispatch(std::move(waiting), Rejection(std::move(evaluated.response)),
                   evaluated.seen_batch);
}

// A lock that is not applied yet was not acknowledged either, so it may count as missing. A step
// has no write session, whose record of this response would lack the results.
void TransactionParticipant::Inspect(WaitingRequest waiting, const TransactionStep& step) {
  data::v1::Response response;
  uint64_t seen_batch = 0;
  for (const node::v1::LockedKey& locked : step.keys()) {
    const std::optional<HeldLock> lock =
        leader_.locks.FindOf(step.attempt(), locked.key(), &seen_batch);
    if (!lock.has_value() || lock->index == 0) continue;
    data::v1::Response& result = *response.add_results();
    result.set_id(locked.lock_index());
    result.set_item_version(lock->index);
    result.set_time_us(lock->time_us);
  }
  response.set_found(response.results_size() == step.keys_size());
  leader_.dispatch(std::move(waiting), Rejection(std::move(response)), seen_batch);
}

// Index entries and stream records are derived now, because the table may have changed since the
// lock was taken.
absl::Status TransactionParticipant::CommitLock(const std::string& key, int64_t commit_time_us,
                                                Evaluation* reply) {
  uint64_t seen = 0;
  const auto current = [&](const std::string& name) {
    return leader_.pipeline.CurrentItem(name, &seen);
  };
  ASSIGN_OR_RETURN(const std::optional<std::string> bytes, current(LockKey(key)));
  node::v1::Lock lock;
  if (context_.state.tables().retired().Contains(model::TableInKey(key))) return absl::OkStatus();
  const auto table = context_.state.tables().find(model::TableInKey(key));
  if (!bytes.has_value() || !lock.ParseFromString(*bytes) ||
      table == context_.state.tables().end()) {
    return absl::DataLossError("a lock cannot be read");
  }
  std::optional<std::string> after;
  if (lock.change() == node::v1::Lock::CHANGE_PUT) after = std::move(*lock.mutable_item());
  ASSIGN_OR_RETURN(Evaluation change,
                   EvaluateCommit(key, std::move(after), *table->second, current));
  if (table->second->replication.id != 0) {
    RETURN_IF_ERROR(
        StampCommit(*table->second, leader_.pipeline.NextTimeMicros(), current, change));
  }
  data::v1::ChangeRecord stamp;
  stamp.set_time_us(commit_time_us);
  StampChangeRecords(stamp, &change);
  // A restore orders changes by time, so later changes of the item need later times.
  if (table->second->schema.archive.enabled()) leader_.pipeline.RaiseTime(commit_time_us);
  reply->has_global_index |= change.has_global_index;
  leader_.pipeline.AddMutations(change);
  return absl::OkStatus();
}

// A step that fills the entry is deferred and executed again, and then finds fewer locks.
void TransactionParticipant::Finish(WaitingRequest waiting, const TransactionStep& step) {
  Evaluation reply{.kind = Evaluation::Kind::kNothing};
  uint64_t seen_batch = 0;
  std::vector<const std::string*> released;
  bool is_complete = true;
  for (const node::v1::LockedKey& locked : step.keys()) {
    const std::optional<HeldLock> lock =
        leader_.locks.FindOf(step.attempt(), locked.key(), &seen_batch);
    if (!lock.has_value()) continue;
    is_complete = released.empty() || !leader_.pipeline.MustDefer();
    if (!is_complete) break;
    const bool is_prepared = lock->index != 0 && lock->index == locked.lock_index();
    if (step.kind() == TransactionStep::KIND_COMMIT && lock->writes && is_prepared) {
      if (!MUTANT("prepare-skips-gate") && !MUTANT("grants-locked-item") &&
          !MUTANT("grants-while-pending")) {
        CHECK(leader_.leases.gate().HoldersOf(locked.key()).empty()) << "a locked item is leased";
      }
      const absl::Status committed = CommitLock(locked.key(), step.commit_time_us(), &reply);
      if (!committed.ok()) {
        // The step is half executed, so this leadership must end.
        context_.state.store().Stop(committed);
        return Fail(waiting, committed);
      }
    }
    Evaluation release{.mutations = {{.key = lock->RecordKey(locked.key())}}};
    leader_.pipeline.AddMutations(release);
    leader_.locks.Changed(leader_.pipeline.Building().number);
    released.push_back(&locked.key());
    reply.kind = Evaluation::Kind::kEffect;
  }
  if (is_complete) {
    leader_.dispatch(std::move(waiting), std::move(reply), seen_batch);
  } else {
    leader_.blocked.Defer(std::move(waiting));
  }
  for (const std::string* key : released) {
    if (leader_.locks.Find(*key, &seen_batch).has_value()) continue;
    leader_.blocked.Wake(WaitReason::kLock, *key);
  }
}

bool TransactionParticipant::MayEndTable(uint64_t table) {
  const uint64_t last_locking =
      ending_tables_.try_emplace(table, leader_.locks.last_batch()).first->second;
  return !leader_.pipeline.Holds(last_locking) &&
         !context_.state.transactions().HasWriteLock(model::TableRange(table, model::TokenRange()));
}

void TransactionParticipant::Maintain() {
  ResumeUnreserved();
  leader_.locks.Maintain();
  leader_.blocked.ResumeExpired(WaitReason::kLock);
  leader_.blocked.ResumeExpired(WaitReason::kAttempt);
  const TransactionState& transactions = context_.state.transactions();
  if (transactions.lock_count() == 0 && watched_.empty()) return;
  const Instant now = context_.Now();
  std::map<std::string, Watched> held;
  transactions.ForEachLock([&](const std::string& /*key*/, const HeldLock& lock) {
    const auto known = watched_.find(lock.attempt);
    held.try_emplace(lock.attempt, known == watched_.end() ? Watched{now, now} : known->second);
  });
  watched_ = std::move(held);
  Duration oldest(0);
  for (const auto& [attempt, watched] : watched_) {
    oldest = std::max(oldest, WaiterElapsed(watched.since, now));
    if (WaiterElapsed(watched.asked, now) >= context_.place.options.lock_resolve_after)
      Resolve(attempt);
  }
  if (context_.place.background == nullptr) return;
  context_.place.background->statistics.SetLocks(
      context_.group, {transactions.lock_count(), std::chrono::duration<double>(oldest).count()});
}

// The home finishes a committed attempt by itself, so only an aborted one needs action here.
void TransactionParticipant::Resolve(const std::string& attempt) {
  Watched& watched =
      watched_.try_emplace(attempt, Watched{context_.Now(), context_.Now()}).first->second;
  if (std::exchange(watched.is_asking, true)) return;
  watched.asked = context_.Now();
  TransactionStep question;
  question.set_kind(TransactionStep::KIND_RESOLVE);
  question.set_attempt(attempt);
  SendStep(leader_, std::move(question), kResolveTimeout,
           [this, attempt, asked = watched.asked](const std::vector<data::v1::Response>& answers) {
             Resolved(attempt, asked, answers.front());
           });
}

void TransactionParticipant::Resolved(const std::string& attempt, const Instant& asked,
                                      const data::v1::Response& answer) {
  const bool is_known = answer.error() == data::v1::ERROR_NONE || MUTANT("unanswered-home-aborts");
  if (is_known && !answer.found()) Abort(attempt);
  const auto watched = watched_.find(attempt);
  if (watched == watched_.end()) return;
  watched->second.is_asking = false;
  if (!answer.found() || answer.replayed()) return;
  watched->second.uncommitted = asked;
  for (const std::string& key : std::exchange(watched->second.awaited_keys, {}))
    leader_.blocked.Wake(WaitReason::kLock, key);
}

void TransactionParticipant::Abort(const std::string& attempt) {
  TransactionStep step;
  step.set_kind(TransactionStep::KIND_ABORT);
  step.set_attempt(attempt);
  context_.state.transactions().ForEachLock([&](const std::string& key, const HeldLock& lock) {
    if (lock.attempt == attempt) step.add_keys()->set_key(key);
  });
  if (step.keys().empty()) return;
  RARE_BRANCH("transaction: abandoned locks are released");
  SendStep(leader_, std::move(step), kResolveTimeout,
           [](const std::vector<data::v1::Response>&) {});
}

}  // namespace ringleader
