#include "common/flow/window.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"

namespace ringleader::flow {
namespace {

constexpr uint64_t kFirstWindowBytes = 1 << 20;
constexpr uint64_t kWindowBytesMin = 1 << 20;
constexpr uint64_t kRunningRequestsMin = 2;
constexpr Duration kSlowQueueing = std::chrono::milliseconds(100);
// With this little queueing, twice the window would not be slow either.
constexpr Duration kQuickQueueing = kSlowQueueing / 3;
// A window that shrinks holds the work of this time.
constexpr Duration kWindowTime = kSlowQueueing * 7 / 10;
// If none of this many requests ends, they wait for something other than each other.
constexpr uint64_t kStalledRequestsMin = 32;
constexpr Duration kWindowPeriodMin = std::chrono::milliseconds(100);
constexpr Duration kWindowPeriodMax = std::chrono::seconds(1);
constexpr uint64_t kPeriodSamplesMin = 4;

}  // namespace

Window::Window(uint64_t bytes_max, const Instant& now)
    : bytes_max_(std::max(bytes_max, kFirstWindowBytes)),
      bytes_(kFirstWindowBytes),
      period_began_(now) {}

bool Window::HasRoom() const { return running_ < kRunningRequestsMin || running_bytes_ < bytes_; }

void Window::Take(uint64_t bytes) {
  ++running_;
  running_bytes_ += bytes;
}

void Window::Return(uint64_t bytes, std::optional<Duration> queueing) {
  CHECK_GT(running_, 0U);
  CHECK_GE(running_bytes_, bytes);
  --running_;
  running_bytes_ -= bytes;
  ++counts_.ended;
  if (!queueing.has_value()) return;
  ++counts_.samples;
  counts_.quick_samples += *queueing < kQuickQueueing ? 1 : 0;
  counts_.slow_samples += *queueing > kSlowQueueing ? 1 : 0;
  counts_.sampled_bytes += bytes;
}

// The median decides, so a minority of slow requests shrinks no window.
std::optional<Window::Period> Window::Adapt(const Instant& now, bool is_awaited) {
  const Duration elapsed = WaiterElapsed(period_began_, now);
  const bool is_stalled =
      counts_.ended == 0 && (running_ >= kStalledRequestsMin || elapsed >= kWindowPeriodMax);
  const bool is_telling = is_stalled || counts_.ended >= kPeriodSamplesMin;
  if (elapsed < (is_telling ? kWindowPeriodMin : kWindowPeriodMax)) return std::nullopt;
  period_began_ = now;
  const Counts counts = std::exchange(counts_, {});
  Period period{
      .length = elapsed,
      .ended_per_second = static_cast<double>(counts.ended) * std::chrono::seconds(1) / elapsed};
  const bool is_slow = 2 * counts.slow_samples > counts.samples;
  if (std::exchange(was_slow_, is_slow) && is_slow) {
    const double worked = static_cast<double>(counts.sampled_bytes) * kWindowTime / elapsed;
    bytes_ = std::min(bytes_, static_cast<uint64_t>(worked));
  } else if (!is_slow && is_awaited && bytes_ < bytes_max_) {
    period.has_doubled = is_stalled || 2 * counts.quick_samples > counts.samples;
    bytes_ += period.has_doubled ? bytes_ : bytes_ / 16;
  }
  if (running_bytes_ < bytes_ / 4 && bytes_ > kFirstWindowBytes) bytes_ -= bytes_ / 16;
  bytes_ = std::clamp(bytes_, kWindowBytesMin, bytes_max_);
  return period;
}

}  // namespace ringleader::flow
