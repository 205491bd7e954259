#include "gateway/redis/server/request_turns.h"

#include <algorithm>

#include "common/flow/byte_budget.h"

namespace ringleader::redis {
namespace {

constexpr Duration kTurnPollPeriod = std::chrono::milliseconds(2);

}  // namespace

bool RequestTurns::IsCrowded() const {
  return std::cmp_greater(server_.counters.held_bytes.load(), crowded_bytes_);
}

bool RequestTurns::MayRead(uint64_t id, const Demand& demand) {
  const size_t wanted_bytes = demand.bytes + demand.awaited_bytes;
  if (id == holder_.id) {
    holder_.bytes = demand.bytes;
    holder_.has_run |= !demand.is_idle;
    if (demand.is_exempt || (holder_.has_run && demand.is_idle) || !IsCrowded() ||
        wanted_bytes + demand.running_bytes <= kSmallBytesMax) {
      EndTurn();
    }
  }
  if (wanted_bytes <= kSmallBytesMax || demand.is_exempt || !IsCrowded()) return true;
  if (id == holder_.id) return demand.is_idle;
  if (demand.is_idle && !demand.is_reading && std::ranges::count(waiters_, id) == 0) {
    waiters_.push_back(id);
    ++server_.counters.turn_waiters;
    PollSoon();
  }
  return false;
}

void RequestTurns::Remove(uint64_t id) {
  if (id == holder_.id) EndTurn();
  if (!waiters_.empty())
    server_.counters.turn_waiters -= static_cast<int64_t>(std::erase(waiters_, id));
}

void RequestTurns::EndTurn() {
  holder_ = {};
  server_.counters.is_turn_taken = false;
}

void RequestTurns::EndStalledTurn() {
  using flow::ByteBudget;
  if (holder_.id == 0 || holder_.has_run || server_.counters.turn_waiters == 0) return;
  const Duration allowed =
      ByteBudget::kStallMin + ByteBudget::kStallPerMiB * static_cast<int64_t>(holder_.bytes >> 20);
  if (WaiterElapsed(holder_.since, server_.engine.clock.Now()) < allowed) return;
  const Holder stalled = holder_;
  EndTurn();
  if (stalled.bytes > ByteBudget::kLightClientBytesMax) cut_(stalled.id);
}

void RequestTurns::PollSoon() {
  if (!std::exchange(is_polling_, true))
    server_.engine.executor.PostAfter(kTurnPollPeriod, [this] { Poll(); });
}

void RequestTurns::Poll() {
  is_polling_ = false;
  EndStalledTurn();
  for (size_t left = waiters_.size(); left > 0 && !waiters_.empty(); --left) {
    const uint64_t id = waiters_.front();
    if (IsCrowded()) {
      if (server_.counters.is_turn_taken.exchange(true)) break;
      holder_ = {.id = id, .since = server_.engine.clock.Now()};
    }
    waiters_.pop_front();
    --server_.counters.turn_waiters;
    advance_(id);
  }
  if (holder_.id != 0 || !waiters_.empty()) PollSoon();
}

}  // namespace ringleader::redis
