#include "common/env/polling_loop.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/env/system_calls.h"

namespace ringleader {
namespace {

// Events that have already arrived share one turn, up to this many.
constexpr int kEventsPerTurnMax = 32;
constexpr int kTimePerTurnTime = 4;
constexpr Duration kTurnCredit = std::chrono::milliseconds(1);

}  // namespace

PollingLoop::PollingLoop(Poll poll, int number)
    : poll_(std::move(poll)),
      number_(number),
      first_([this] { Run(true); }),
      second_([this] { Run(false); }) {
  const std::string name = number == 0 ? "network" : "network-" + std::to_string(number);
  NameThread(first_, name.c_str());
  NameThread(second_, name.c_str());
}

PollingLoop::~PollingLoop() {
  first_.join();
  second_.join();
}

void PollingLoop::Run(bool polls) {
  Turn turn;
  while (polls || Watch()) {
    if (!PollEvents(turn)) break;
    polls = turn.is_empty() || FinishTurn(turn);
  }
  MutexLock lock(mutex_);
  ended_ = true;
  changed_.NotifyAll();
}

bool PollingLoop::PollEvents(const Turn& turn) {
  Polled polled = poll_(/*waits=*/true);
  for (int events = 1; polled == Polled::kEvent && !turn.is_empty() && events < kEventsPerTurnMax;
       ++events) {
    polled = poll_(/*waits=*/false);
  }
  return polled != Polled::kEnded;
}

bool PollingLoop::FinishTurn(Turn& turn) {
  const Duration began = number_ == 0 ? Duration(0) : SystemClock().Now().raw;
  MutexLock lock(mutex_);
  if (paid_at_ > began + kTurnCredit) {
    lock.Unlock();
    turn.WakeAll();
    return true;
  }
  const uint64_t number = open_turn_ = ++turns_;
  const bool may_block = has_standby_;
  if (std::exchange(is_parked_, false)) changed_.NotifyAll();
  lock.Unlock();
  turn.Finish(may_block);
  lock.Lock();
  if (open_turn_ != number) return false;
  open_turn_ = 0;
  if (number_ != 0)
    paid_at_ = std::max(paid_at_, began) + kTimePerTurnTime * (SystemClock().Now().raw - began);
  return true;
}

bool PollingLoop::Watch() {
  MutexLock lock(mutex_);
  has_standby_ = true;
  while (!ended_) {
    const uint64_t seen = turns_;
    if (!changed_.WaitFor(lock, kWatchPeriod) && turns_ == seen) {
      if (open_turn_ != 0) {
        open_turn_ = 0;
        has_standby_ = false;
        return true;
      }
      is_parked_ = true;
      while (is_parked_ && !ended_) changed_.Wait(lock);
    }
  }
  return false;
}

}  // namespace ringleader
