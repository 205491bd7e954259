// Splits among the faults of a cluster run.
#include <iterator>

#include "tests/simulation/cluster/cluster_faults.h"

namespace ringleader::simulation {
namespace {

// The check of the leaders' balance tries all assignments.
constexpr size_t kSplitPartitionsMax = 6;
constexpr Duration kSplitTakes = std::chrono::milliseconds(600);

}  // namespace

uint64_t ClusterFaults::RandomPartition() {
  const auto partitions = world_.Partitions();
  if (partitions.empty()) return 0;
  return std::next(partitions.begin(), static_cast<int64_t>(random_.Below(partitions.size())))
      ->first;
}

// A split is short, so half of them get a fault of their own while they are under way.
void ClusterFaults::SplitPartition() {
  const uint64_t partition = RandomPartition();
  if (partition == 0 || world_.Partitions().size() >= kSplitPartitionsMax) return;
  coordinator::v1::SplitPartitionRequest request;
  request.set_partition(partition);
  if (!Ask("split ordered", "SplitPartition", request)) return;
  workload_.Burst();
  if (random_.Chance(0.5)) return;
  world_.simulation().RunFor(Some(kSplitTakes));
  const auto kind = static_cast<Kind>(DrawKind(random_, weights_));
  if (kind != Kind::kSplit) Inject(kind);
}

}  // namespace ringleader::simulation
