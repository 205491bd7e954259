#include "gateway/redis/storage/time_bounds.h"

#include <algorithm>

namespace ringleader::redis {
namespace {

// The time that a node reported is advanced by the local clock for at most this long.
constexpr Duration kReportedTimeAgeMax = std::chrono::seconds(10);
// Reports that are at most this far behind the estimate were only delayed, and do not set it back.
constexpr int64_t kTimeJitterUs = 50'000;

}  // namespace

int64_t TimeBounds::EarliestAt(const Instant& now) const {
  return earliest_us_ + WaiterElapsed(received_, now) / std::chrono::microseconds(1);
}

// A response may have only the earliest time.
int64_t TimeBounds::Take(int64_t earliest_us, int64_t latest_us, const Instant& sent) {
  MutexLock lock(mutex_);
  const Instant now = clock_.Now();
  const int64_t estimate_us = EarliestAt(now);
  earliest_us_ =
      estimate_us - earliest_us > kTimeJitterUs ? earliest_us : std::max(earliest_us, estimate_us);
  received_ = now;
  latest_us_ = latest_us != 0 ? latest_us : std::max(earliest_us, clock_.WallMicros());
  sent_ = sent;
  return earliest_us_ / 1000;
}

std::optional<int64_t> TimeBounds::EarliestMillis() const {
  MutexLock lock(mutex_);
  const Instant now = clock_.Now();
  if (earliest_us_ == 0 || HolderElapsed(received_, now) > kReportedTimeAgeMax) return std::nullopt;
  return EarliestAt(now) / 1000;
}

int64_t TimeBounds::LatestMillis() const {
  MutexLock lock(mutex_);
  const int64_t own_us = clock_.WallMicros();
  if (latest_us_ == 0) return own_us / 1000;
  const Instant now = clock_.Now();
  const int64_t lower_us = std::max(latest_us_, EarliestAt(now));
  const int64_t upper_us = latest_us_ + HolderElapsed(sent_, now) / std::chrono::microseconds(1);
  return (lower_us <= own_us && own_us <= upper_us ? own_us : std::max(lower_us, upper_us)) / 1000;
}

}  // namespace ringleader::redis
