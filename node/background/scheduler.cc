#include "node/background/scheduler.h"

#include <algorithm>

namespace ringleader {
namespace {

constexpr double kPurgedKeysPerSecond = 200'000;
constexpr double kExpiredItemsPerSecond = 16'000;
// Work that writes costs much more than a pass that only reads, so its floor is lower.
constexpr double kReadingShareMin = 1.0 / 4;
constexpr double kWritingShareMin = 1.0 / 16;
// A budget saves up at most this many seconds of its rate.
constexpr double kBurstSeconds = 0.25;
// The share rises by this part of its floor in each round.
constexpr double kBackgroundShareStep = 0.2;
// An account that has not asked for this many rounds has lost its work, or its leader.
constexpr int kQueuedRoundsMax = 5;

}  // namespace

BackgroundScheduler::BackgroundScheduler(const Clock& clock, uint64_t bytes_per_second)
    : clock_(clock) {
  const auto bytes = static_cast<double>(bytes_per_second);
  const async::TokenBucket empty(clock.Now());
  pools_ = {{Budget::kReading, {bytes, kReadingShareMin, true, empty}},
            {Budget::kBackfill, {bytes, kWritingShareMin, false, empty}},
            {Budget::kTrimming, {bytes, kWritingShareMin, false, empty}},
            {Budget::kExpiry, {kExpiredItemsPerSecond, kWritingShareMin, false, empty}},
            {Budget::kPurging, {kPurgedKeysPerSecond, kWritingShareMin, true, empty}}};
}

void BackgroundScheduler::Pool::Dequeue(Usage& usage) {
  if (std::exchange(usage.waits_for_rounds, 0) != 0)
    queue.erase(std::ranges::lower_bound(queue, usage.units));
}

bool BackgroundScheduler::Admit(Budget budget, const Account& account) {
  MutexLock lock(mutex_);
  Pool& pool = pools_.at(budget);
  const double rate = pool.share * pool.rate;
  pool.bucket.Refill(clock_.Now(), rate, kBurstSeconds);
  Usage& usage = pool.accounts[account];
  if (std::exchange(usage.waits_for_rounds, kQueuedRoundsMax) == 0) {
    usage.units = std::max(usage.units, pool.units_min);
    pool.queue.insert(std::ranges::upper_bound(pool.queue, usage.units), usage.units);
  }
  const auto ahead = std::ranges::lower_bound(pool.queue, usage.units) - pool.queue.begin();
  async::TokenBucket rest = pool.bucket;
  rest.Charge(static_cast<double>(ahead) * pool.step_units);
  // The first in the queue may borrow one burst from those that have used more. Otherwise their
  // large steps would leave a debt in most rounds, and small steps could not catch up.
  if (ahead == 0 && pool.queue.back() > usage.units) rest.Charge(-kBurstSeconds * rate);
  if (!rest.has_room()) return false;
  pool.Dequeue(usage);
  // An account that was idle starts one burst before the busy ones.
  pool.units_min = std::max(pool.units_min, usage.units - kBurstSeconds * rate);
  return true;
}

void BackgroundScheduler::Charge(Budget budget, const Account& account, uint64_t units) {
  const auto cost = static_cast<double>(units);
  MutexLock lock(mutex_);
  Pool& pool = pools_.at(budget);
  Usage& usage = pool.accounts[account];
  pool.Dequeue(usage);
  usage.units = std::max(usage.units, pool.units_min) + cost;
  pool.bucket.Charge(cost);
  pool.step_units += (cost - pool.step_units) / 4;
}

uint64_t BackgroundScheduler::Scaled(Budget budget, uint64_t full) const {
  MutexLock lock(mutex_);
  const double scaled = pools_.at(budget).share * static_cast<double>(full);
  return std::max<uint64_t>(static_cast<uint64_t>(scaled), 1);
}

void BackgroundScheduler::Adapt(bool yields, bool moves_snapshots) {
  MutexLock lock(mutex_);
  for (auto& [budget, pool] : pools_) {
    const bool slows = yields || (moves_snapshots && pool.yields_to_snapshots);
    const double share =
        slows ? pool.share / 2 : pool.share + kBackgroundShareStep * pool.share_min;
    pool.share = std::clamp(share, pool.share_min, 1.0);
    // Past use matters only while accounts compete.
    if (pool.queue.empty()) pool.accounts.clear();
    for (auto each = pool.accounts.begin(); each != pool.accounts.end();) {
      Usage& usage = each->second;
      if (usage.waits_for_rounds == 1) pool.Dequeue(usage);
      if (usage.waits_for_rounds > 1) --usage.waits_for_rounds;
      const bool is_idle = usage.waits_for_rounds == 0 && usage.units <= pool.units_min;
      each = is_idle ? pool.accounts.erase(each) : std::next(each);
    }
  }
}

}  // namespace ringleader
