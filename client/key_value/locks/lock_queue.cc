#include "client/key_value/locks/lock_queue.h"

#include <algorithm>
#include <utility>

#include "client/calls/client_request.h"
#include "client/key_value/locks/lock_holding.h"
#include "common/probes/mutants.h"

namespace ringleader::key_value {
namespace {

// A waiter sees the last beat up to a period late. It answers the stall two periods after that, and
// cuts the others off after four. Dead waiters thus delay the queue by less than the shortest term.
constexpr Duration kLinePeriod = std::chrono::milliseconds(600);
constexpr Duration kAnsweredStall = kLinePeriod * 3 / 2;
constexpr Duration kFatalStall = kLinePeriod * 7 / 2;
static_assert(5 * kLinePeriod <= kLockTermMin);
// A place is renewed only so that an operator and Prune can tell that it lives. Its period is a
// second for each ticket in the line, so all places together cause one write a second.
constexpr uint64_t kPlacePeriodSecondsMin = 10;
constexpr uint64_t kPlacePeriodSecondsMax = 3600;
// A ticket that is further from the line is from an earlier one, and its waiter draws a new one.
constexpr uint64_t kReadmittedTicketsMax = 1024;
// A remote client names its own ticket, and this keeps the sums from overflowing.
constexpr uint64_t kTicketMax = uint64_t{1} << 52;

}  // namespace

LockQueue::LockQueue(Runtime& runtime, OpenedTable table, absl::string_view name, Waiter waiter,
                     std::function<void()> on_change)
    : runtime_(runtime.shared_from_this()),
      line_(runtime, std::move(table), name),
      waiter_(std::move(waiter)),
      claim_(runtime.NewId()),
      since_ms_(line_.now_ms()),
      bell_key_(WatchKeyOf(
          client::GetRequest(line_.table().name(), *LockBellKey(waiter_.id).item(), {}))),
      on_change_(std::move(on_change)) {
  if (waiter_.ticket > kTicketMax) waiter_.ticket.reset();
}

// A waiter that has reconnected must take over its place, or that would stay behind.
void LockQueue::Look() {
  if (on_change_ == nullptr) return;
  wants_read_ = true;
  if (waiter_.ticket.has_value()) Join();
  Advance();
}

void LockQueue::Join() {
  if (on_change_ == nullptr || std::exchange(has_joined_, true)) return;
  ahead_.reset();
  tick_timer_ =
      runtime_->executor().PostAfter(kLinePeriod, [self = shared_from_this()] { self->Tick(); });
  wants_read_ |= !is_informed_ && !is_busy_;
  Advance();
}

void LockQueue::Leave() {
  if (std::exchange(on_change_, nullptr) == nullptr) return;
  runtime_->executor().Cancel(tick_timer_);
  WatchBell(false);
  if (has_joined_) keeps_open_ = runtime_->KeepOpen();
  Advance();
}

void LockQueue::Tick() {
  tick_timer_ =
      runtime_->executor().PostAfter(kLinePeriod, [self = shared_from_this()] { self->Tick(); });
  wants_read_ = wants_beat_ = true;
  Advance();
}

void LockQueue::Advance() {
  if (is_busy_) return;
  if (on_change_ == nullptr) return Depart();
  is_busy_ = true;
  if (has_joined_ && is_informed_ && StartWrite()) return;
  if (std::exchange(wants_read_, false)) return Read();
  is_busy_ = false;
}

bool LockQueue::IsInLine() const {
  return seen_.has_value() && waiter_.ticket >= seen_->first_ticket &&
         waiter_.ticket < seen_->next_ticket;
}

bool LockQueue::IsPlaceDue() const {
  return !place_.has_value() ||
         HolderElapsed(place_->due_from, runtime_->clock().Now()) >= place_->period;
}

void LockQueue::Read() {
  line_.Read(0, 0).OnReady([self = shared_from_this(), sent = runtime_->clock().Now()](
                               const absl::StatusOr<LockLine::View>& view) {
    if (view.ok() && self->on_change_) self->TakeView(*view, sent);
    self->EndStep(view.status(), /*reads_again=*/false);
  });
}

void LockQueue::TakeView(const LockLine::View& view, const Instant& sent) {
  const Instant now = runtime_->clock().Now();
  // The first waiter could not write during an outage either, or may share this process's pause.
  const bool has_gap = !answered_.has_value() || HolderElapsed(*answered_, now) > 3 * kLinePeriod;
  const bool is_stalled = !has_gap && seen_.has_value() && view.line.has_value() &&
                          seen_->beats == view.line->beats &&
                          seen_->renewed_ms == view.line->renewed_ms;
  if (!is_stalled) changed_ = now;
  stalled_for_ = is_stalled ? WaiterElapsed(changed_, sent) : Duration(0);
  answered_ = now;
  seen_ = view.line;
  is_informed_ = true;
  if (!has_joined_) {
    ahead_ = seen_ ? seen_->next_ticket - seen_->first_ticket : 0;
  } else if (!place_.has_value() || !IsInLine()) {
    return;
  } else {
    ahead_ = *waiter_.ticket - seen_->first_ticket;
  }
  if (MUTANT("queue-is-ignored")) ahead_ = 0;
  WatchBell(has_joined_ && ahead_ > 0U);
  on_change_();
}

// Starts the most urgent write. Returns false if none is needed.
bool LockQueue::StartWrite() {
  const bool beats = std::exchange(wants_beat_, false) && IsFirst();
  if (!waiter_.ticket.has_value()) {
    IssueTicket();
  } else if (!IsInLine()) {
    Readmit();
  } else if (beats) {
    Await(line_.Beat(*waiter_.ticket), /*reads_again=*/true);
  } else if (IsPlaceDue() || place_->beats < seen_->cutoff.value_or(0) ||
             (stalled_for_ >= kAnsweredStall && place_->beats != seen_->beats &&
              !MUTANT("queue-stall-is-unanswered"))) {
    WritePlace();
  } else if (stalled_for_ >= kFatalStall && !IsFirst() && !MUTANT("queue-keeps-dead")) {
    CutOff();
  } else {
    return false;
  }
  return true;
}

void LockQueue::IssueTicket() {
  line_.IssueTicket().OnReady([self = shared_from_this()](const absl::StatusOr<LineRecord>& line) {
    if (line.ok()) {
      self->waiter_.ticket = line->next_ticket - 1;
      self->seen_ = *line;
      self->answered_.reset();
      self->stalled_for_ = Duration(0);
    }
    self->EndStep(line.status(), /*reads_again=*/false);
  });
}

// The turn may have passed a new place before it was written, so the line is read again.
void LockQueue::WritePlace() {
  const std::chrono::seconds period(std::clamp(seen_->next_ticket - seen_->first_ticket,
                                               kPlacePeriodSecondsMin, kPlacePeriodSecondsMax));
  const Renewal renewal{runtime_->clock().Now(), period, seen_->beats};
  const WaiterRecord record{waiter_.client, since_ms_, line_.now_ms(),
                            static_cast<uint32_t>(period / std::chrono::milliseconds(1))};
  line_.WritePlace({*waiter_.ticket, waiter_.id, claim_, renewal.beats, record})
      .OnReady([self = shared_from_this(), renewal](const OpenedTable::Written& written) {
        const bool is_new = !self->place_.has_value();
        if (written.ok()) self->place_ = renewal;
        self->EndStep(written.status(), /*reads_again=*/is_new);
      });
}

// The place of a waiter that was passed may have been removed, so it is written again afterwards.
void LockQueue::Readmit() {
  const uint64_t ticket = *waiter_.ticket;
  place_.reset();
  if (!seen_.has_value() || (ticket + kReadmittedTicketsMax >= seen_->first_ticket &&
                             ticket < seen_->next_ticket + kReadmittedTicketsMax)) {
    return Await(line_.Readmit(seen_, ticket), /*reads_again=*/true);
  }
  waiter_.ticket.reset();
  line_.RemovePlace(ticket, claim_)
      .OnReady([self = shared_from_this()](const absl::Status& status) {
        self->EndStep(status, /*reads_again=*/false);
      });
}

// Other waiters try the same, and the one whose write applies passes the turn.
void LockQueue::CutOff() {
  line_.CutOff(*seen_).OnReady([self = shared_from_this(),
                                first = seen_->first_ticket](const OpenedTable::Written& written) {
    if (!written.ok()) return self->EndStep(written.status(), /*reads_again=*/true);
    self->line_.PassTurn(first, std::nullopt).OnReady([self](const absl::Status& status) {
      self->EndStep(status, /*reads_again=*/true);
    });
  });
}

void LockQueue::Await(LockLine::Written write, bool reads_again) {
  write.OnReady([self = shared_from_this(), reads_again](const OpenedTable::Written& written) {
    self->EndStep(written.status(), reads_again);
  });
}

// After a failure, the next tick or ring tries again.
void LockQueue::EndStep(const absl::Status& status, bool reads_again) {
  is_busy_ = false;
  const bool is_outdated = KindOf(status) == ErrorKind::kConditionFailed;
  if (!status.ok() && !is_outdated) {
    is_informed_ = false;
    answered_.reset();
    ahead_ = 0;
    if (on_change_) on_change_();
  } else if (reads_again || is_outdated) {
    is_informed_ = false;
    wants_read_ = true;
  }
  Advance();
}

// A waiter that is not first may get the turn until its place is gone, and so looks afterwards.
void LockQueue::Depart() {
  if (!std::exchange(has_joined_, false)) return;
  const auto done = [keeps_open = std::move(keeps_open_)](const absl::Status&) {};
  if (!waiter_.ticket.has_value()) return;
  const auto pass_turn = [line = line_, ticket = *waiter_.ticket, claim = claim_, done] {
    line.PassTurn(ticket, claim).OnReady(done);
  };
  const bool is_first = IsFirst();
  if (is_first) pass_turn();
  line_.RemovePlace(*waiter_.ticket, claim_)
      .OnReady([pass_turn, is_first](const absl::Status& removed) {
        if (removed.ok() && !is_first) pass_turn();
      });
}

// The first value of the bell counts as a ring, because one may have come before the watch.
void LockQueue::WatchBell(bool wanted) {
  if (std::exchange(watches_bell_, wanted) == wanted) return;
  if (!wanted) return runtime_->reads().Remove(bell_key_, claim_);
  runtime_->reads().Follow(
      bell_key_, claim_,
      [this, heard = std::shared_ptr<const Snapshot>()](
          const absl::StatusOr<WatchedResult>& bell) mutable {
        if (!bell.ok() || std::exchange(heard, bell->snapshot) == bell->snapshot) return;
        // A response that comes at once could end this watch, which a receiver must not do.
        runtime_->executor().Post([self = shared_from_this()] { self->Look(); });
      });
}

}  // namespace ringleader::key_value
