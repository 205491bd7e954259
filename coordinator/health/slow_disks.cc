#include "coordinator/health/slow_disks.h"

#include <algorithm>
#include <vector>

#include "common/probes/rare_branches.h"

namespace ringleader::coordinator {
namespace {

constexpr uint64_t kSlowSyncMicrosMin = 30'000;
// No request for an item waits for a coordinator's disk.
constexpr uint64_t kSlowMetadataSyncMicrosMin = 200'000;
constexpr uint64_t kSlowSyncFactor = 5;
constexpr Duration kDiskSlowAfter = std::chrono::seconds(5);
constexpr Duration kDiskRecoveredAfter = std::chrono::seconds(10);

template <typename Disk>
void CompareDisks(uint64_t slow_us_min, const Instant& now, std::map<uint64_t, Disk>& seen) {
  std::vector<uint64_t> times;
  for (const auto& [id, node] : seen) {
    if (node.sync_us != 0 && !node.hung_up) times.push_back(node.sync_us);
  }
  std::ranges::sort(times);
  const uint64_t slow_from =
      times.empty() ? UINT64_MAX : std::max(slow_us_min, kSlowSyncFactor * times[times.size() / 2]);
  size_t slow = 0;
  for (const auto& [id, node] : seen) slow += node.disk_slow && !node.hung_up ? 1 : 0;
  for (auto& [id, node] : seen) {
    if ((node.sync_us >= slow_from && !node.hung_up) == node.disk_slow) {
      node.disk_differs_since.reset();
      continue;
    }
    if (!node.disk_differs_since.has_value()) node.disk_differs_since = now;
    const Duration lasted = WaiterElapsed(*node.disk_differs_since, now);
    if (lasted < (node.disk_slow ? kDiskRecoveredAfter : kDiskSlowAfter)) continue;
    if (!node.disk_slow && 2 * ++slow >= times.size()) continue;
    RARE_BRANCH("health: a disk is slow or has recovered");
    node.disk_slow = !node.disk_slow;
    node.disk_differs_since.reset();
  }
}

}  // namespace

void UpdateSlowDisks(const Instant& now, Observations& seen) {
  CompareDisks(kSlowSyncMicrosMin, now, seen);
}

void UpdateSlowDisks(const Instant& now, std::map<uint64_t, CoordinatorDisk>& disks) {
  CompareDisks(kSlowMetadataSyncMicrosMin, now, disks);
}

}  // namespace ringleader::coordinator
