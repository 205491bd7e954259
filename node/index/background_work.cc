#include "node/index/background_work.h"

#include <algorithm>

namespace ringleader {
namespace {

// The budget saves up at most this many seconds of its rate.
constexpr double kBurstSeconds = 0.25;
// The share rises by this part of its floor in each period.
constexpr double kBackgroundShareStep = 0.2;

}  // namespace

bool WalkBudget::HasRoom() {
  MutexLock lock(mutex_);
  bucket_.Refill(clock_.Now(), share_ * bytes_per_second_, kBurstSeconds);
  return bucket_.has_room();
}

void WalkBudget::Adapt(bool yields) {
  share_ =
      std::clamp(yields ? share_ / 2 : share_ + kBackgroundShareStep * share_min_, share_min_, 1.0);
}

uint64_t WalkBudget::Scaled(uint64_t full) const {
  return std::max<uint64_t>(static_cast<uint64_t>(share_ * static_cast<double>(full)), 1);
}

void WalkBudget::Charge(uint64_t bytes) {
  MutexLock lock(mutex_);
  bucket_.Charge(static_cast<double>(bytes));
}

}  // namespace ringleader
