#include "node/index/background_work.h"

#include <algorithm>

namespace ringleader {
namespace {

// The metadata leader sends its time every second.
constexpr Duration kCheckedTimeAgeMax = std::chrono::seconds(10);
// The budget saves up at most this many seconds of its rate.
constexpr double kBurstSeconds = 0.25;

}  // namespace

void CheckedTime::Take(int64_t wall_us) {
  MutexLock lock(mutex_);
  taken_ = clock_.Now();
  wall_us_ = wall_us;
}

std::optional<int64_t> CheckedTime::NowSeconds() const {
  const std::optional<int64_t> micros = NowMicros();
  return micros.has_value() ? std::optional(*micros / 1'000'000) : std::nullopt;
}

std::optional<int64_t> CheckedTime::NowMicros() const {
  MutexLock lock(mutex_);
  const Instant now = clock_.Now();
  if (!taken_.has_value() || HolderElapsed(*taken_, now) > kCheckedTimeAgeMax) return std::nullopt;
  const int64_t leaders_us = wall_us_ + WaiterElapsed(*taken_, now) / std::chrono::microseconds(1);
  return std::min(clock_.WallMicros(), leaders_us);
}

bool WalkBudget::HasRoom() {
  MutexLock lock(mutex_);
  const Instant now = clock_.Now();
  const double seconds = std::chrono::duration<double>(WaiterElapsed(refilled_, now)).count();
  refilled_ = now;
  balance_ = std::min(balance_ + seconds * bytes_per_second_, kBurstSeconds * bytes_per_second_);
  return balance_ > 0;
}

void WalkBudget::Charge(uint64_t bytes) {
  MutexLock lock(mutex_);
  balance_ -= static_cast<double>(bytes);
}

}  // namespace ringleader
