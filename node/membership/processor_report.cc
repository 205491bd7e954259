#include "node/membership/processor_report.h"

#include <algorithm>
#include <cmath>

namespace ringleader {
namespace {

constexpr Duration kProcessorPeriod = std::chrono::seconds(2);

// Each change causes a report, so an idle node's figures should stay the same.
float InTenths(double share) {
  return static_cast<float>(std::round(std::min(share, 1.0) * 10) / 10);
}

}  // namespace

void ProcessorReport::Maintain(const Instant& now, const replication::Runtime& runtime) {
  const Duration elapsed = WaiterElapsed(measured_, now);
  if (elapsed < kProcessorPeriod) return;
  measured_ = now;
  const ProcessorShares shares = measure_();
  use_.set_idle(InTenths(shares.idle));
  use_.set_own(InTenths(shares.own));
  use_.set_disk_wait(InTenths(shares.disk_wait));
  const std::vector<Duration> before = std::exchange(busy_, runtime.BusyTimesOfAppliers());
  use_.clear_appliers();
  if (std::ranges::count(busy_, Duration(0)) == std::ssize(busy_)) return;
  // These are rounded down, so that an applier counts as 80% busy only if it is.
  for (size_t i = 0; i < before.size(); ++i)
    use_.add_appliers(InTenths(std::floor(10.0 * (busy_[i] - before[i]) / elapsed) / 10));
}

}  // namespace ringleader
