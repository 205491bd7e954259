#include "client/key_value/lock_claim.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/client_request.h"
#include "client/errors.h"
#include "client/table/error_hints.h"
#include "common/probes/mutants.h"

namespace ringleader::key_value {
namespace {

using std::chrono::milliseconds;

// A renewal starts after a third of the term, and a dead waiter's lease can delay it by a second.
constexpr milliseconds kLockTermMin = std::chrono::seconds(3);
constexpr milliseconds kLockTermMax = std::chrono::hours(1);
// A waiter adds this to the drift, for small steps of its clock.
constexpr Duration kTakeOverMargin = milliseconds(100);
// Timers do not count the time that a machine sleeps, so the clock is read at least this often.
constexpr Duration kLockStepMax = std::chrono::seconds(1);
constexpr const char* kIsHolder = "holder = :holder";

absl::Status CheckLockOptions(absl::string_view name, const LockOptions& options) {
  if (name.empty()) return MakeError(ErrorKind::kValidation, "the name is empty");
  if (options.term < kLockTermMin || options.term > kLockTermMax)
    return MakeError(ErrorKind::kValidation, "the term must be between 3 seconds and an hour");
  if (!(options.clock_drift >= 0 && options.clock_drift <= 0.5))
    return MakeError(ErrorKind::kValidation, "clock_drift must be between 0 and 0.5");
  return absl::OkStatus();
}

WatchCallback<Snapshot> ErrorsTo(std::function<void(const absl::Status&)> callback) {
  return [report = std::move(callback)](const absl::StatusOr<Snapshot>& lost) {
    if (report) report(lost.status());
  };
}

}  // namespace

LockClaim::LockClaim(Runtime& runtime, TableHandle table, absl::string_view name,
                     LockOptions options)
    : runtime_(runtime.shared_from_this()),
      table_(std::move(table)),
      name_(name),
      watch_key_(WatchKeyOf(client::GetRequest(table_.name(), *Key().item(), {}))),
      on_lost_(
          std::make_shared<Mailbox>(runtime, ErrorsTo(std::exchange(options.on_lost, nullptr)))),
      options_(std::move(options)),
      began_(runtime.clock().Now()) {}

absl::Status LockClaim::Named(const absl::Status& error) const {
  return client::WithErrorMessage(
      error, absl::StrCat("lock \"", name_, "\" in ", table_.name(), ": ", error.message()));
}

void LockClaim::After(Duration delay, void (LockClaim::*step)()) {
  runtime_->connection().executor().PostAfter(
      std::min(delay, kLockStepMax), [weak = weak_from_this(), step, number = ++step_] {
        if (const auto self = weak.lock(); self != nullptr && self->step_ == number)
          (*self.*step)();
      });
}

void LockClaim::End(const absl::Status& cause) {
  const State before = std::exchange(state_, State::kEnded);
  if (before == State::kEnded) return;
  ++step_;
  runtime_->reads().Remove(watch_key_, id_);
  runtime_->RemoveCloser(id_);
  {
    MutexLock lock(mutex_);
    term_began_.reset();
    if (is_released_) return;
  }
  if (before == State::kHolding) return on_lost_->Offer(Named(cause));
  // An attempt with an unknown outcome may have taken the lock.
  if (before == State::kWaiting && token_ != 0) Free({}, [](const auto&) {});
  std::exchange(acquired_, nullptr)(Named(cause));
}

Future<absl::StatusOr<LockHandle>> LockClaim::Acquire() {
  return Future<absl::StatusOr<LockHandle>>::Start([this](auto done) {
    if (const absl::Status valid = CheckLockOptions(name_, options_); !valid.ok())
      return done(Named(valid));
    acquired_ = done;
    if (!runtime_->Post([self = shared_from_this()] { self->Start(); }))
      done(Runtime::ClosedError());
  });
}

// The closer keeps the claim alive until it ends.
void LockClaim::Start() {
  id_ = runtime_->NewId();
  runtime_->AddCloser(id_, [self = shared_from_this()] { self->End(Runtime::ClosedError()); });
  on_stop_.emplace(options_.stop, [runtime = runtime_, weak = weak_from_this()] {
    runtime->Post([weak] {
      if (const auto self = weak.lock(); self != nullptr && self->state_ != State::kHolding)
        self->End(MakeError(ErrorKind::kDeadline, "the wait was stopped"));
    });
  });
  WatchItem();
}

void LockClaim::WatchItem() {
  runtime_->reads().Follow(watch_key_, id_, [this](const absl::StatusOr<WatchedResult>& read) {
    read_ = read;
    After(Duration(0), &LockClaim::Decide);
  });
}

bool LockClaim::IsOverdue() const {
  return std::chrono::floor<milliseconds>(WaiterElapsed(began_, runtime_->clock().Now())) >=
         options_.wait_max;
}

void LockClaim::Decide() {
  if (!read_.ok()) {
    if (IsOverdue() || !client::IsTransient(read_.status())) return End(read_.status());
    return After(kLockStepMax, &LockClaim::Decide);
  }
  const Snapshot& item = *read_->snapshot;
  const Instant now = runtime_->clock().Now();
  if (!seen_.has_value() || seen_->version != item.version) {
    const absl::StatusOr<LockRecord> record =
        item.items.empty() ? LockRecord() : FromItem<LockRecord>(item.items.front());
    if (!record.ok()) return End(record.status());
    seen_ = Sighting{*record, item.version, now};
  }
  const LockRecord& held = seen_->record;
  const milliseconds term(MUTANT("lock-taken-early") ? held.term_ms / 2 : held.term_ms);
  Duration left = std::chrono::ceil<Duration>(term / (1 - options_.clock_drift)) + kTakeOverMargin -
                  WaiterElapsed(seen_->first_seen, now);
  if (held.holder.value_or(id_) == id_ || left <= Duration(0)) return Take();
  if (IsOverdue()) {
    // Without this exception, callers that never wait for a term would never replace a dead holder.
    const bool seems_dead = held.renewed_ms < runtime_->clock().WallMicros() / 1000 - term.count();
    if (!seems_dead || overdue_version_.value_or(item.version) != item.version)
      return End(MakeError(ErrorKind::kDeadline,
                           absl::StrCat("another client holds it, with token ", held.fence)));
    overdue_version_ = item.version;
  } else {
    const milliseconds wait_left =
        options_.wait_max - std::chrono::floor<milliseconds>(WaiterElapsed(began_, now));
    left = std::min<Duration>(left, std::min(wait_left, kLockTermMax));
  }
  After(left, &LockClaim::Decide);
}

void LockClaim::Take() {
  const client::MapTable* const table =
      runtime_->connection().router().map().FindTable(table_.name());
  if (table != nullptr && table->description.schema().replication().id() != 0) {
    return End(MakeError(ErrorKind::kValidation,
                         "a global table cannot hold locks, because each region would grant them; "
                         "use another table"));
  }
  state_ = State::kTaking;
  runtime_->reads().Remove(watch_key_, id_);
  token_ = seen_->record.fence + (seen_->record.holder && MUTANT("lock-token-repeats") ? 0 : 1);
  const Instant sent = runtime_->clock().Now();
  const LockRecord record{.name = name_,
                          .holder = id_,
                          .fence = token_,
                          .term_ms = static_cast<uint32_t>(options_.term.count()),
                          .renewed_ms = runtime_->clock().WallMicros() / 1000,
                          .value = {options_.value}};
  table_.PutAsync(record, "", {}, {.if_version = seen_->version})
      .OnReady([self = shared_from_this(), sent](const TableHandle::Written& written) {
        self->Taken(written.status(), sent);
      });
}

void LockClaim::Taken(const absl::Status& status, const Instant& sent) {
  if (state_ == State::kEnded) return Free({}, [](const auto&) {});
  // After a slow response, too little of the term is left. The next attempt starts a new one.
  if (status.ok() && HolderElapsed(sent, runtime_->clock().Now()) < options_.term / 2) {
    state_ = State::kHolding;
    {
      MutexLock lock(mutex_);
      term_began_ = sent;
    }
    After(Duration(0), &LockClaim::Maintain);
    return std::exchange(acquired_, nullptr)(LockHandle(shared_from_this()));
  }
  state_ = State::kWaiting;
  const ErrorKind kind = KindOf(status);
  if (kind == ErrorKind::kConditionFailed) return WatchItem();
  const bool may_retry = status.ok() || client::IsTransient(status) ||
                         kind == ErrorKind::kUnknownOutcome ||
                         kind == ErrorKind::kTransactionConflict;
  if (may_retry && !IsOverdue()) return After(backoff_.Next(), &LockClaim::WatchItem);
  End(status.ok() ? MakeError(ErrorKind::kDeadline,
                              "taking it lasted for half of its term; choose a longer term")
                  : status);
}

void LockClaim::Maintain() {
  const Duration left = Remaining();
  if (left == Duration(0)) {
    return End(MakeError(ErrorKind::kDeadline,
                         absl::StrCat("it was not renewed within its term",
                                      renewal_.ok() ? "" : ": ", renewal_.message())));
  }
  const Duration until_due = left - options_.term * 2 / 3;
  After(until_due > Duration(0) ? until_due : left, &LockClaim::Maintain);
  if (until_due > Duration(0) || std::exchange(is_renewing_, true)) return;
  const Instant sent = runtime_->clock().Now();
  table_
      .UpdateAsync(Key(), "SET renewed_ms = :now ADD renewals :one",
                   {{":now", runtime_->clock().WallMicros() / 1000}, {":one", 1}, {":holder", id_}},
                   {.condition = kIsHolder})
      .OnReady([self = shared_from_this(), sent](const TableHandle::Written& written) {
        self->Renewed(written.status(), sent);
      });
}

void LockClaim::Renewed(const absl::Status& status, const Instant& sent) {
  if (state_ != State::kHolding) return;
  is_renewing_ = false;
  renewal_ = status;
  if (KindOf(status) == ErrorKind::kTableNotFound) return End(status);
  if (KindOf(status) == ErrorKind::kConditionFailed)
    return End(client::WithErrorMessage(status, "another client has taken it or changed its item"));
  if (!status.ok()) return After(std::min(backoff_.Next(), Remaining()), &LockClaim::Maintain);
  backoff_.Reset();
  After(Duration(0), &LockClaim::Maintain);
  MutexLock lock(mutex_);
  if (RemainingLocked() > Duration(0)) term_began_ = sent;
}

Duration LockClaim::Remaining() {
  if (runtime_->IsForked()) return Duration(0);
  MutexLock lock(mutex_);
  return RemainingLocked();
}

Duration LockClaim::RemainingLocked() {
  if (!term_began_.has_value()) return Duration(0);
  const Duration left = options_.term - HolderElapsed(*term_began_, runtime_->clock().Now());
  if (left > Duration(0)) return left;
  term_began_.reset();
  return Duration(0);
}

TransactionAction LockClaim::Check() const {
  return {.kind = TransactionAction::Kind::kCheck,
          .table = table_.name(),
          .item = *Key().item(),
          .condition = MUTANT("lock-check-passes") ? "fence <> :holder" : kIsHolder,
          .values = *Attributes{{":holder", id_}}.item()};
}

Future<absl::Status> LockClaim::Release(milliseconds timeout) {
  if (runtime_->IsForked()) return Future<absl::Status>::Ready(Runtime::ClosedError());
  on_lost_->Close();
  const absl::Status lost =
      Named(MakeError(ErrorKind::kConditionFailed, "it was lost or released before"));
  MutexLock lock(mutex_);
  if (std::exchange(is_released_, true)) return Future<absl::Status>::Ready(lost);
  const bool was_held = RemainingLocked() > Duration(0);
  term_began_.reset();
  lock.Unlock();
  return Future<absl::Status>::Start([&](auto done) {
    const bool is_posted = runtime_->Post([=, self = shared_from_this()] {
      self->End(lost);
      self->Free(timeout, [=](const TableHandle::Written& written) {
        done(was_held ? self->Named(written.status()) : lost);
      });
    });
    if (!is_posted) done(lost);
  });
}

void LockClaim::Free(milliseconds timeout, Callback<WriteResult> done) {
  table_
      .UpdateAsync(Key(), "REMOVE holder", {{":holder", id_}},
                   {.condition = kIsHolder, .timeout = timeout})
      .OnReady(std::move(done));
}

}  // namespace ringleader::key_value
