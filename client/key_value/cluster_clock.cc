#include "client/key_value/cluster_clock.h"

#include <algorithm>

#include "common/probes/mutants.h"

namespace ringleader::key_value {
namespace {

// A coordinator sends an update at least every 5 seconds.
constexpr Duration kEarlierTimeWait = std::chrono::seconds(8);
// The cluster's clock may step, so a round trip counts only this long.
constexpr int64_t kRoundTripTrustMicros = 10'000'000;

int64_t BootMicros(const Instant& instant) { return instant.boot / std::chrono::microseconds(1); }

// Allows for a cluster whose clock runs 2% faster than this machine's.
int64_t FastMicros(const Instant& instant) {
  return BootMicros(instant) + BootMicros(instant) / 50;
}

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

void ClusterClock::TakeRoundTrip(const Instant& sent, int64_t latest_us) {
  if (latest_us == 0) return;
  latest_offset_us_ = latest_us - FastMicros(sent);
  sent_boot_us_ = BootMicros(sent);
}

std::optional<int64_t> ClusterClock::LatestMicros() const {
  const int64_t offset_us = latest_offset_us_;
  const Instant now = own_.Now();
  if (offset_us == kUnknown || BootMicros(now) - sent_boot_us_ > kRoundTripTrustMicros)
    return std::nullopt;
  return std::max(FastMicros(now) + offset_us, WallMicros());
}

int64_t ClusterClock::WallMicros() const {
  const int64_t offset_us = offset_us_;
  return offset_us == kUnknown ? own_.WallMicros() : BootMicros(own_.Now()) + offset_us;
}

}  // namespace ringleader::key_value
