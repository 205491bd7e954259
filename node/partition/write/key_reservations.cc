#include "node/partition/write/key_reservations.h"

namespace ringleader {
namespace {

constexpr Duration kReservationLife = std::chrono::seconds(1);
// The gateway repeats a request that gives up, and it keeps its age. This is below the time after
// which a router takes a node for unresponsive.
constexpr Duration kReservationWaitMax = std::chrono::seconds(1);
// Further keys are read without a reservation.
constexpr size_t kReservedBytesMax = 64 << 20;

size_t ReservedBytesOf(const std::string& key) { return 2 * key.size() + 160; }

}  // namespace

bool KeyReservations::Take(const Age& age, const std::vector<std::string>& keys, bool is_update) {
  const Instant now = context_.Now();
  Holder& holder = holders_.try_emplace(age, Holder{now, now, is_update}).first->second;
  if (is_update) holder.renewed = now;  // its turn begins when it has stopped waiting
  bool is_ready = true;
  for (const std::string& key : keys) {
    const auto held = ages_.find(key);
    if (held == ages_.end()) {
      if (bytes_ >= kReservedBytesMax) continue;
      bytes_ += ReservedBytesOf(key);
      ages_.emplace(key, age);
      holder.keys.insert(key);
    } else if (age < held->second) {
      holder.keys.insert(holders_.at(std::exchange(held->second, age)).keys.extract(key));
    } else if (age != held->second) {
      is_ready = false;
    }
    uint64_t seen = 0;
    is_ready = is_ready && !pipeline_.IsPending(key) && !locks_.Find(key, &seen).has_value();
  }
  return is_ready;
}

void KeyReservations::Renew(const Age& age) {
  if (const auto holder = holders_.find(age); holder != holders_.end())
    holder->second.renewed = context_.Now();
}

void KeyReservations::Forget(const std::string& key) {
  bytes_ -= ReservedBytesOf(key);
  ages_.erase(key);
  if (context_.waiters.Has(WaitReason::kReservation) && !std::exchange(has_announced_, true))
    on_release_();
}

void KeyReservations::Release(const Age& age) {
  const auto holder = holders_.extract(age);
  if (holder.empty()) return;
  for (const std::string& key : holder.mapped().keys) Forget(key);
}

void KeyReservations::ReleaseKey(const data::v1::Request& action, const std::string& key) {
  const auto holder = holders_.find(AgeOf(action.priority()));
  if (holder != holders_.end() && holder->second.keys.erase(key) > 0) Forget(key);
}

bool KeyReservations::Blocks(const std::string& key, const data::v1::Request& action,
                             const PendingRequest& pending) const {
  const auto held = ages_.find(key);
  if (held == ages_.end()) return false;
  if (action.has_priority()) return held->second < AgeOf(action.priority());
  return WaiterElapsed(pending.received, holders_.at(held->second).since) <= Duration(0);
}

Duration KeyReservations::WaitLeft(const PendingRequest& pending) const {
  return kReservationWaitMax - WaiterElapsed(pending.received, context_.Now());
}

void KeyReservations::Wait(const std::string& key, WaitingRequest waiting) {
  const auto is_blocked = [this, key, holder = ages_.at(key)] {
    const auto held = ages_.find(key);
    return held != ages_.end() && held->second == holder;
  };
  const Duration limit = WaitLeft(waiting.pending);
  context_.waiters.Wait(WaitReason::kReservation, key, {std::move(waiting), limit, is_blocked});
}

void KeyReservations::Maintain() {
  std::vector<Age> lapsed;
  for (const auto& [age, holder] : holders_) {
    if (WaiterElapsed(holder.renewed, context_.Now()) >= kReservationLife) lapsed.push_back(age);
  }
  for (const Age& age : lapsed) Release(age);
  has_announced_ = false;
}

}  // namespace ringleader
