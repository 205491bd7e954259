#include "client/key_value/cluster_clock.h"

#include <algorithm>

#include "common/probes/mutants.h"

namespace ringleader::key_value {
namespace {

// A coordinator sends an update at least every 5 seconds.
constexpr Duration kEarlierTimeWait = std::chrono::seconds(8);

int64_t BootMicros(const Instant& instant) { return instant.boot / std::chrono::microseconds(1); }

}  // namespace

void ClusterClock::Take(int64_t time_us) {
  if (time_us == 0 || MUTANT("lifetimes-follow-client")) return;
  const Instant now = own_.Now();
  int64_t offset_us = time_us - BootMicros(now);
  if (offset_us < offset_us_) {
    if (!earlier_.has_value()) earlier_ = Earlier{now, offset_us};
    offset_us = earlier_->offset_us = std::max(earlier_->offset_us, offset_us);
    if (WaiterElapsed(earlier_->first, now) < kEarlierTimeWait) return;
  }
  earlier_.reset();
  offset_us_ = offset_us;
}

int64_t ClusterClock::WallMicros() const {
  const int64_t offset_us = offset_us_;
  return offset_us == kUnknown ? own_.WallMicros() : BootMicros(own_.Now()) + offset_us;
}

}  // namespace ringleader::key_value
