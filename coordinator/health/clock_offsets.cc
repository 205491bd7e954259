#include "coordinator/health/clock_offsets.h"

#include <algorithm>
#include <cstdlib>

#include "absl/strings/str_cat.h"
#include "coordinator/metadata/server_labels.h"

namespace ringleader::coordinator {
namespace {

// A node reports at least every three seconds.
constexpr Duration kOffsetWindow = std::chrono::seconds(12);
// The reports that have queued up during a pause arrive at once, and say little.
constexpr Duration kOffsetSpanMin = std::chrono::seconds(5);

std::string ClockWarning(const std::string& process, int64_t offset_us) {
  return absl::StrCat("the clock of ", process, " is ", std::abs(offset_us) / 1'000'000, " s ",
                      offset_us > 0 ? "ahead of" : "behind",
                      " the others. Check its time synchronization: expiry may be late, and times "
                      "of day may not be restorable");
}

}  // namespace

void ClockOffsets::Record(uint64_t node, int64_t reported_us, int64_t own_us, const Instant& now) {
  std::deque<Sample>& samples = samples_[node];
  samples.push_back({now, reported_us - own_us, reported_us});
  while (WaiterElapsed(samples.front().taken, now) > kOffsetWindow) samples.pop_front();
}

std::map<uint64_t, int64_t> ClockOffsets::Offsets(const Instant& now) const {
  std::map<uint64_t, int64_t> offsets;
  for (const auto& [node, samples] : samples_) {
    if (WaiterElapsed(samples.back().taken, now) < kOffsetWindow &&
        WaiterElapsed(samples.front().taken, samples.back().taken) >= kOffsetSpanMin) {
      offsets[node] = std::ranges::max(samples, {}, &Sample::offset_us).offset_us;
    }
  }
  return offsets;
}

int64_t ClockOffsets::MajorityMicros(const Instant& now) const {
  std::vector<int64_t> all = {0};
  for (const auto& [node, offset_us] : Offsets(now)) all.push_back(offset_us);
  std::ranges::sort(all);
  const int64_t median_us = std::clamp<int64_t>(0, all[(all.size() - 1) / 2], all[all.size() / 2]);
  return std::abs(median_us) > kToleranceMicros ? median_us : 0;
}

std::optional<int64_t> ClockOffsets::ConfirmedMicros(const Instant& now) const {
  std::vector<int64_t> all;
  for (const auto& [node, offset_us] : Offsets(now))
    all.push_back(samples_.at(node).back().reported_us);
  if (all.empty()) return std::nullopt;
  std::ranges::sort(all);
  return all[(all.size() - 1) / 2];
}

std::vector<std::string> ClockOffsets::Warnings(const Metadata& metadata,
                                                const Instant& now) const {
  std::vector<std::string> warnings;
  const int64_t majority_us = MajorityMicros(now);
  if (majority_us != 0) warnings.push_back(ClockWarning("the metadata leader", -majority_us));
  for (const auto& [node, offset_us] : Offsets(now)) {
    if (std::abs(offset_us - majority_us) > kToleranceMicros)
      warnings.push_back(ClockWarning(NodeLabel(metadata, node), offset_us - majority_us));
  }
  return warnings;
}

}  // namespace ringleader::coordinator
