#include "replication/runtime/replica_lifecycle.h"

#include <algorithm>

#include "common/base/check.h"

namespace ringleader::replication {

bool ReplicaLifecycle::Allows(State from, State to) {
  using enum State;
  const bool is_failure = to == kWaiting || to == kClosed;
  switch (from) {
    case kAbsent:
      return to == kCreating || to == kOpening;
    case kOpen:
    case kClosed:
      return to == kCreating || to == kClosing || to == kRecovering || to == kDestroying;
    case kCreating:
      return to == kOpening || to == kAbsent || is_failure;
    case kOpening:
      return to == kOpen || is_failure;
    case kClosing:
    case kRecovering:
      return to == kOpening || is_failure;
    case kWaiting:
      return to == kOpening || to == kDestroying;
    case kDestroying:
      return to == kAbsent || to == kClosed;
  }
  return false;
}

void ReplicaLifecycle::MoveTo(State next, const absl::Status& why) {
  CHECK(Allows(state_, next)) << "a replica cannot move from state " << static_cast<int>(state_)
                              << " to state " << static_cast<int>(next);
  state_ = next;
  if (!why.ok() || next == State::kOpen || next == State::kDestroying) damage_ = why;
}

bool ReplicaLifecycle::Begin(State next, const absl::Status& why) {
  const bool is_settled =
      state_ == State::kAbsent || state_ == State::kOpen || state_ == State::kClosed;
  if (!is_settled || !Allows(state_, next)) return false;
  MoveTo(next, why);
  return true;
}

bool ReplicaLifecycle::DeferDestruction(Replica::Done& done) {
  if (state_ != State::kWaiting || deferred_destruction_ != nullptr) return false;
  deferred_destruction_ = std::move(done);
  return true;
}

Replica::Done ReplicaLifecycle::Resume() {
  MoveTo(deferred_destruction_ == nullptr ? State::kOpening : State::kDestroying);
  return std::exchange(deferred_destruction_, nullptr);
}

// Only repeated damage counts against the state. A full disk or a newer format would stop every
// replica alike, and the state of the only voter has no other copy.
bool ReplicaLifecycle::NoteFailure(const absl::Status& why, const Instant& now) {
  if (!absl::IsDataLoss(why) || was_only_voter || IsNeeded(now)) return false;
  return IsRecent(std::exchange(damaged_at_, now), now);
}

bool ReplicaLifecycle::ShouldTakeBack(bool is_rebuilding, bool has_source, const Instant& now) {
  constexpr int kDoublings = 6;
  const Duration least = options_.takes_back_after();
  // A record that is older than every wait belongs to an earlier replica of the group.
  if (rebuilding_.has_value() && WaiterElapsed(rebuilding_->since, now) > least * (2 << kDoublings))
    rebuilding_.reset();
  if (!rebuilding_.has_value()) {
    if (!is_rebuilding) return false;
    rebuilding_ = Rebuilding{.since = now};
  }
  Rebuilding& wait = *rebuilding_;
  if (!is_rebuilding) {
    if (!std::exchange(wait.is_intact, true)) wait.since = now;
    if (!IsRecent(wait.since, now)) rebuilding_.reset();
    return false;
  }
  if (std::exchange(wait.is_intact, false) || has_source) wait.since = now;
  if (WaiterElapsed(wait.since, now) < least * (1 << wait.attempts)) return false;
  wait = {.since = now, .attempts = std::min(wait.attempts + 1, kDoublings)};
  return true;
}

}  // namespace ringleader::replication
