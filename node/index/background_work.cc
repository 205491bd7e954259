#include "node/index/background_work.h"

#include <algorithm>

namespace ringleader {
namespace {

// The budget saves up at most this many seconds of its rate.
constexpr double kBurstSeconds = 0.25;

}  // namespace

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
