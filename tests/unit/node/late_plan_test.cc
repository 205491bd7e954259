// A first voter whose leader was faster than its own plan, with a real database: what the leader's
// message made there is emptied before the plan fills it.
#include <gtest/gtest.h>

#include "common/base/check.h"
#include "tests/unit/node/partition_world.h"

namespace ringleader {
namespace {

constexpr uint64_t kLate = 3;

replication::NewGroup PlanOf(uint64_t node) {
  replication::NewGroup group{.group = PartitionWorld::kGroup, .replica = 10 + node};
  group.configuration.voters = {{11, 1}, {12, 2}, {13, kLate}};
  return group;
}

void Create(PartitionWorld& world, uint64_t node) {
  PartitionNode& host = world.node(node);
  host.factory->SavePlan(PartitionWorld::kGroup, 10 + node, model::TokenRange()).IgnoreError();
  host.runtime->CreateGroup(PlanOf(node), [](const absl::Status&) {});
}

// Seed 1001813 of the cluster world, once (41372ee): a power cut left half of the old directory.
TEST(LatePlanTest, APowerCutWhileItIsEmptiedLosesNoState) {
  int cuts = 0;
  for (uint64_t operations = 0; operations < 40; ++operations) {
    PartitionWorld world(operations, kLate);
    Create(world, 1);
    Create(world, 2);
    world.RunFor(std::chrono::seconds(3));
    ASSERT_NE(world.ReplicaOf(kLate), nullptr);
    ASSERT_TRUE(world.ReplicaOf(kLate)->view().unfillable);
    world.node(kLate).disk->CrashAfter(operations);
    Create(world, kLate);
    world.RunFor(std::chrono::milliseconds(200));
    cuts += world.node(kLate).disk->crashed();
    world.CutPower(kLate);
    world.Start(kLate);
    const auto replica = world.ReplicaOf(kLate);
    ASSERT_NE(replica, nullptr);
    EXPECT_FALSE(replica->view().rebuilding) << "after " << operations << " operations";
  }
  EXPECT_GT(cuts, 10);
}

}  // namespace
}  // namespace ringleader
