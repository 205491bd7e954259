#include "client/key_value/locks/lock_claim.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cache/client_name.h"
#include "client/calls/client_request.h"
#include "client/calls/errors.h"
#include "client/key_value/opened_table.h"
#include "client/protocol/printable_name.h"
#include "client/table/error_hints.h"
#include "common/probes/mutants.h"

namespace ringleader::key_value {
namespace {

using std::chrono::milliseconds;

// Timers do not count the time that a machine sleeps, so the clock is read at least this often.
constexpr Duration kLockStepMax = std::chrono::seconds(1);
// So many waiters at the front of the queue look at the lock at each step, and the others seldom.
constexpr size_t kNearWaiters = 16;

absl::Status CheckLockOptions(absl::string_view name, const LockOptions& options) {
  RETURN_IF_ERROR(CheckLockName(name));
  RETURN_IF_ERROR(CheckLockTerm(options.term));
  if (!(options.clock_drift >= 0 && options.clock_drift <= 0.5))
    return MakeError(ErrorKind::kValidation, "clock_drift must be between 0 and 0.5");
  return absl::OkStatus();
}

absl::Status ReasonToWait(const LockRecord& lock, size_t ahead) {
  std::string reason = "it is free";
  if (lock.holder == kBrokenHolder) reason = "it has been broken, and its last term is not over";
  if (IsHeld(lock)) {
    reason = absl::StrCat("another client holds it, with token ", lock.fence,
                          lock.client.has_value() ? ": " + *lock.client : "");
  }
  if (ahead > 0) absl::StrAppend(&reason, "; waiters ahead: at most ", ahead);
  return MakeError(ErrorKind::kConditionFailed, reason);
}

}  // namespace

LockClaim::LockClaim(Runtime& runtime, OpenedTable table, absl::string_view name,
                     LockOptions options)
    : runtime_(runtime.shared_from_this()),
      table_(std::move(table)),
      name_(name),
      watch_key_(WatchKeyOf(client::GetRequest(table_.name(), *LockKey(name).item(), {}))),
      on_lost_(
          std::make_shared<Mailbox>(runtime, ErrorsTo(std::exchange(options.on_lost, nullptr)))),
      reports_waiting_(options.on_waiting != nullptr),
      on_waiting_(
          std::make_shared<Mailbox>(runtime, ErrorsTo(std::exchange(options.on_waiting, nullptr)))),
      options_(std::move(options)),
      began_(runtime.clock().Now()) {}

void LockClaim::After(Duration delay, void (LockClaim::*step)()) {
  runtime_->executor().PostAfter(
      std::min(delay, kLockStepMax), [weak = weak_from_this(), step, number = ++step_] {
        if (const auto self = weak.lock(); self != nullptr && self->step_ == number)
          (*self.*step)();
      });
}

void LockClaim::StopWaiting() {
  WatchItem(false);
  queue_->Leave();
  on_waiting_->Close();
}

void LockClaim::End(const absl::Status& cause) {
  const State before = std::exchange(state_, State::kEnded);
  if (before == State::kEnded) return;
  ++step_;
  StopWaiting();
  runtime_->RemoveCloser(id_);
  {
    MutexLock lock(mutex_);
    term_began_.reset();
    if (is_released_) return;
  }
  if (before == State::kHolding) return on_lost_->Offer(Named(cause));
  // An attempt with an unknown outcome may have taken the lock.
  if (before == State::kWaiting && token_ != 0) Free({}, [](const auto&) {});
  if (remote_.has_value()) return std::exchange(remote_, std::nullopt)->done(Named(cause));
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

void LockClaim::Offer(RemoteWaiter remote) {
  absl::Status valid = CheckLockOptions(name_, options_);
  valid.Update(CheckLockTerm(remote.waiter.term));
  if (!valid.ok()) return remote.done(Named(valid));
  remote_ = std::move(remote);
  Start();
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
  LockQueue::Waiter waiter{.client = runtime_->name(), .term = options_.term};
  if (remote_.has_value()) waiter = remote_->waiter;
  if (waiter.id == 0) waiter.id = id_;
  if (waiter.client.empty()) waiter.client = client::DefaultClientName();
  client_ = waiter.client = client::PrintableName(waiter.client, client::kClientNameBytesMax);
  queue_ = std::make_shared<LockQueue>(*runtime_, table_, name_, waiter, [this] { DecideSoon(); });
  queue_->Look();
  ReadItem();
}

void LockClaim::DecideSoon() {
  if (state_ == State::kWaiting && !is_reading_) After(Duration(0), &LockClaim::Decide);
}

void LockClaim::ReadItem() {
  read_.reset();
  is_reading_ = true;
  ReadTimedItem(*runtime_, table_, name_)
      .OnReady([self = shared_from_this()](const absl::StatusOr<TimedItem>& read) {
        self->is_reading_ = false;
        if (!read.ok()) return self->NoteItem(read.status());
        if (!read->snapshot.items.empty()) self->timed_ = *read;
        self->NoteItem(read->snapshot);
      });
}

// A waiter that becomes first has then already counted the term of a dead holder.
void LockClaim::Glance(Duration pause) {
  const Instant now = runtime_->clock().Now();
  if (glanced_.has_value() && WaiterElapsed(*glanced_, now) < pause) return;
  if (!std::exchange(glanced_, now).has_value() || MUTANT("waiter-restarts-term")) return;
  ReadTimedItem(*runtime_, table_, name_)
      .OnReady([self = shared_from_this()](const absl::StatusOr<TimedItem>& read) {
        // Any other read may be newer.
        if (read.ok() && self->state_ == State::kWaiting && !self->read_.has_value())
          self->NoteSighting(read->snapshot).IgnoreError();
      });
}

void LockClaim::WatchItem(bool wanted) {
  if (std::exchange(watches_item_, wanted) == wanted) return;
  if (!wanted) return runtime_->reads().Remove(watch_key_, id_);
  read_.reset();
  runtime_->reads().Follow(watch_key_, id_, [this](const absl::StatusOr<WatchedResult>& read) {
    read.ok() ? NoteItem(*read->snapshot) : NoteItem(read.status());
  });
}

void LockClaim::NoteItem(const absl::StatusOr<Snapshot>& read) {
  read_ = read.ok() ? NoteSighting(*read) : read.status();
  DecideSoon();
}

absl::Status LockClaim::NoteSighting(const Snapshot& item) {
  if (seen_.has_value() && seen_->version == item.version) return absl::OkStatus();
  const absl::StatusOr<LockRecord> record =
      item.items.empty() ? LockRecord() : FromItem<LockRecord>(item.items.front());
  if (record.ok()) seen_ = Sighting{*record, item.version, runtime_->clock().Now()};
  return record.status();
}

bool LockClaim::IsOverdue() const {
  return std::chrono::floor<milliseconds>(WaiterElapsed(began_, runtime_->clock().Now())) >=
         options_.wait_max;
}

// An OK reason reports nothing.
void LockClaim::WaitFor(const absl::Status& reason, Duration pause) {
  if (reports_waiting_ && !reason.ok() &&
      std::exchange(reported_, KindOf(reason)) != KindOf(reason))
    on_waiting_->Offer(Named(reason));
  if (remote_.has_value()) remote_->on_waiting(reason, queue_->waiter());
  if (!IsOverdue()) {
    const milliseconds wait_left =
        options_.wait_max -
        std::chrono::floor<milliseconds>(WaiterElapsed(began_, runtime_->clock().Now()));
    pause = std::min<Duration>(pause, std::min(wait_left, kLockTermMax));
  }
  After(pause, &LockClaim::Decide);
}

// Each response calls this, so it may return without a timer while a read is under way.
void LockClaim::Decide() {
  if (watches_item_ && !read_.has_value()) return;
  if (read_.has_value() && !read_->ok()) {
    const absl::Status error = *read_;
    if (IsOverdue() || !client::IsTransient(error)) return End(error);
    WatchItem(true);
    return WaitFor(error, kLockStepMax);
  }
  const bool is_taken = seen_->record.holder.value_or(id_) != id_;
  // An attempt with an unknown outcome may have taken the lock, and the others would wait it out.
  if (!IsOverdue() && !may_hold_) {
    if (is_taken || queue_->ahead().value_or(0) > 0) queue_->Join();
    const std::optional<size_t> ahead = queue_->ahead();
    if (ahead.value_or(is_taken ? 1 : 0) > 0) {
      WatchItem(false);
      read_.reset();
    }
    if (!ahead.has_value()) return WaitFor(absl::OkStatus(), kLockStepMax);
    if (*ahead > 0) {
      Glance(*ahead < kNearWaiters ? kLockStepMax / 2 : 5 * kLockStepMax);
      return WaitFor(ReasonToWait(seen_->record, *ahead), kLockStepMax);
    }
  }
  if (!read_.has_value()) return WatchItem(true);
  Compete();
}

void LockClaim::Compete() {
  const LockRecord& held = seen_->record;
  const milliseconds term(MUTANT("lock-taken-early") ? held.term_ms / 2 : held.term_ms);
  const Duration left = TakeOverTime(term, options_.clock_drift) -
                        WaiterElapsed(seen_->first_seen, runtime_->clock().Now());
  if (held.holder.value_or(id_) == id_ || left <= Duration(0)) return Take();
  const absl::Status reason = ReasonToWait(held, 0);
  if (IsOverdue()) {
    // Without this exception, callers that never wait for a term would never replace a dead holder.
    const bool seems_dead = held.renewed_ms < runtime_->clock().WallMicros() / 1000 - term.count();
    if (!seems_dead || overdue_version_.value_or(seen_->version) != seen_->version)
      return End(remote_ ? reason : MakeError(ErrorKind::kDeadline, reason.message()));
    overdue_version_ = seen_->version;
  }
  WatchItem(true);
  WaitFor(reason, left);
  if (std::exchange(may_hold_, false)) DecideSoon();
}

// A missing item is first created as a free lock, whose position then gives the token. Both writes
// are updates, so a user who could not renew the lock is refused before taking it.
void LockClaim::Take() {
  const client::MapTable* const table = runtime_->router().map().FindTable(table_.name());
  if (table != nullptr && table->description.schema().replication().id() != 0) {
    return End(MakeError(ErrorKind::kValidation,
                         "a global table cannot hold locks, because each region would grant them; "
                         "use another table"));
  }
  ++step_;
  WatchItem(false);
  const bool creates = seen_->version == ReadVersion();
  // A watch shows neither the item's position nor the node's time.
  if (!creates && (!timed_.has_value() ||
                   (seen_->record.fence == 0 && timed_->snapshot.version != seen_->version)))
    return ReadItem();
  state_ = State::kTaking;
  const Instant sent = runtime_->clock().Now();
  WriteOptions options;
  if (creates) {
    options.condition = "attribute_not_exists(fence)";
  } else {
    options.if_version = seen_->version;
  }
  WriteHolder(table_, std::move(options), sent)
      .OnReady([self = shared_from_this(), sent, creates,
                keeps_open = runtime_->KeepOpen()](const OpenedTable::Written& written) {
        self->Taken(written.status(), creates ? std::nullopt : std::optional(sent));
      });
}

// Of a missing item, it writes only the attributes of a free lock.
Future<OpenedTable::Written> LockClaim::WriteHolder(const OpenedTable& table, WriteOptions options,
                                                    const Instant& sent) {
  const bool creates = seen_->version == ReadVersion();
  std::string update = "SET fence = :token, term_ms = :term, renewed_ms = :now, #value = :value";
  options.names = {{"#value", "value"}};
  if (!creates) {
    const LockRecord& old = seen_->record;
    token_ = old.fence == 0 && !MUTANT("lock-token-restarts") ? timed_->position : old.fence;
    token_ += old.holder && MUTANT("lock-token-repeats") ? 0 : 1;
    if (!MUTANT("lock-token-restarts") && !MUTANT("lock-token-repeats"))
      token_ = std::max(token_, timed_->LeastToken(sent));
    update += ", holder = :holder, client = :client, since_ms = :now";
    options.values.Set(":holder", *Literal(id_).value());
    options.values.Set(":client", *Literal(client_).value());
  }
  const Attributes values = {{":token", creates ? 0 : token_},
                             {":term", options_.term.count()},
                             {":now", runtime_->clock().WallMicros() / 1000},
                             {":value", Binary{creates ? "" : options_.value}}};
  return table.UpdateAsync(LockKey(name_), update, values, std::move(options));
}

bool LockClaim::MaySucceed(const LockHolding& holding) const {
  return remote_.has_value() && state_ == State::kWaiting && watches_item_ && !is_reading_ &&
         read_.has_value() && read_->ok() && queue_->ahead() == 0U && timed_.has_value() &&
         seen_->record.holder == holding.holder && seen_->record.fence != 0;
}

// The errors of the releasing client are not those of the waiter, who only looks again. A repeated
// release may succeed by the receipt of an earlier write. Nobody can accept the offer then.
void LockClaim::Succeed(const LockHolding& holding, Callback<WriteResult> released) {
  ++step_;
  WatchItem(false);
  state_ = State::kTaking;
  const Instant sent = runtime_->clock().Now();
  const WriteOptions options{
      .condition = "holder = :old AND fence = :fence",
      .values = *Attributes{{":old", holding.holder}, {":fence", seen_->record.fence}}.item()};
  WriteHolder(holding.table, options, sent)
      .OnReady([self = shared_from_this(), sent, reply = std::move(released),
                keeps_open = runtime_->KeepOpen()](const OpenedTable::Written& written) mutable {
        absl::Status status = written.status();
        if (status.ok()) {
          self->seen_->record.holder.reset();
        } else if (KindOf(status) != ErrorKind::kUnknownOutcome) {
          status = MakeError(ErrorKind::kConditionFailed, "the release has failed");
        }
        self->Taken(status, sent);
        reply(written);
      });
}

// `sent` is empty if the write has only created the item.
void LockClaim::Taken(const absl::Status& status, const std::optional<Instant>& sent) {
  if (state_ == State::kEnded) {
    if (token_ != 0 && !MUTANT("stopped-wait-keeps-lock")) Free({}, [](const auto&) {});
    return;
  }
  // After a slow response, too little of the term is left. The next attempt starts a new one.
  if (status.ok() && sent && HolderElapsed(*sent, runtime_->clock().Now()) < options_.term / 2) {
    if (remote_.has_value()) {
      state_ = State::kEnded;
      StopWaiting();
      runtime_->RemoveCloser(id_);
      // An offer that was never accepted has had no renewal.
      const LockRecord& old = seen_->record;
      const bool is_takeover = old.holder.value_or(id_) != id_ && old.renewed_ms != old.since_ms;
      return std::exchange(remote_, std::nullopt)->done(LockOffer{id_, token_, is_takeover});
    }
    state_ = State::kHolding;
    StopWaiting();
    {
      MutexLock lock(mutex_);
      term_began_ = sent;
    }
    After(Duration(0), &LockClaim::Maintain);
    return std::exchange(acquired_, nullptr)(LockHandle(shared_from_this()));
  }
  state_ = State::kWaiting;
  const ErrorKind kind = KindOf(status);
  if (kind == ErrorKind::kConditionFailed || (status.ok() && !sent)) return ReadItem();
  may_hold_ = status.ok() || kind == ErrorKind::kUnknownOutcome;
  const bool may_retry =
      may_hold_ || client::IsTransient(status) || kind == ErrorKind::kTransactionConflict;
  if (may_retry && !IsOverdue()) {
    is_reading_ = true;
    WaitFor(status, kLockStepMax);
    return After(backoff_.Next(), &LockClaim::ReadItem);
  }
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
  holding()
      .Renew(options_.term, runtime_->clock())
      .OnReady([self = shared_from_this(), sent](const OpenedTable::Written& written) {
        self->Renewed(written.status(), sent);
      });
}

void LockClaim::Renewed(const absl::Status& status, const Instant& sent) {
  if (state_ != State::kHolding) return;
  is_renewing_ = false;
  renewal_ = status;
  if (KindOf(status) == ErrorKind::kTableNotFound) return End(status);
  if (KindOf(status) == ErrorKind::kConditionFailed)
    return End(
        client::WithErrorMessage(status, "it has been broken, or another client has taken it"));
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
      self->Free(timeout, [=](const OpenedTable::Written& written) {
        done(was_held ? self->Named(written.status()) : lost);
      });
    });
    if (!is_posted) done(lost);
  });
}

// A token that came from the node's clock is ahead of the position from before the acquisition.
void LockClaim::Free(milliseconds timeout, Callback<WriteResult> done) {
  using Removal = LockHolding::Removal;
  Removal removal = Removal::kNone;
  if (options_.remove_on_release)
    removal = token_ <= timed_->position + 1 ? Removal::kPossible : Removal::kIfPossible;
  holding().Free(*runtime_, removal, timeout,
                 [self = shared_from_this(), reply = std::move(done)](
                     const OpenedTable::Written& written) mutable { reply(written); });
}

}  // namespace ringleader::key_value
