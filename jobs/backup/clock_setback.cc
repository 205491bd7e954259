#include "jobs/backup/clock_setback.h"

#include <algorithm>

#include "common/base/check.h"
#include "jobs/backup/restorable_times.h"

namespace ringleader::backup {
namespace {

// A node reports at least every three seconds, and an older report may precede the setback.
constexpr int64_t kSetbackObservedMicros = 5'000'000;

}  // namespace

// One node that is ahead raises the latest time too, but not the latest exact time.
std::optional<ClockSetback> ClockSetback::Suspect(const v1::Manifest& manifest, int64_t now_us,
                                                  int64_t leap_us) {
  const coordinator::v1::Backup& backup = manifest.backup();
  const int64_t exact_us = backup.latest_us() == 0 ? backup.time_us() : ExactUntil(backup);
  if (!backup.continuous() || exact_us <= now_us + kExactWithinMicros) return std::nullopt;
  int64_t kept_us = exact_us;
  if (exact_us - now_us <= leap_us) kept_us = std::max(backup.time_us(), now_us - leap_us);
  for (const coordinator::v1::TimeSpan& leap : manifest.leaps()) {
    if (leap.after_us() < now_us && now_us < leap.before_us()) kept_us = leap.after_us();
  }
  if (kept_us >= exact_us) return std::nullopt;
  return ClockSetback(exact_us, kept_us);
}

// An old report makes a clock look behind, so the highest estimate since the last step back counts.
void ClockSetback::Observe(int64_t nodes_us, int64_t elapsed_us) {
  if (nodes_us == reported_us_) return;
  if (nodes_us < reported_us_ - kExactWithinMicros) nodes_then_us_ = INT64_MIN;
  nodes_then_us_ = std::max(nodes_then_us_, nodes_us - elapsed_us);
  reported_us_ = nodes_us;
  if (!first_elapsed_us_.has_value()) first_elapsed_us_ = elapsed_us;
  is_decided_ = elapsed_us - *first_elapsed_us_ >= kSetbackObservedMicros;
}

std::optional<int64_t> ClockSetback::WithdrawsAfter() const {
  CHECK(is_decided_);
  if (exact_until_us_ <= nodes_then_us_ + kExactWithinMicros) return std::nullopt;
  return kept_until_us_;
}

}  // namespace ringleader::backup
