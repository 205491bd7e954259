// A node that was removed while it could not be reached, and still leads: against real nodes and
// coordinators in virtual time.
#include <gtest/gtest.h>

#include <algorithm>

#include "common/base/logging.h"
#include "tests/simulation/cluster/cluster_world.h"
#include "tests/unit/cluster/things_table.h"

namespace ringleader::simulation {
namespace {

using std::chrono::seconds;
namespace meta = ::ringleader::coordinator::v1;

// Protects a partition from a leader that nobody hears: the coordinators take no report of a
// removed node, so what it leads could neither move nor learn of a table.
TEST(RemovedNodeTest, LeadsNothingOnceItHearsThatItWasRemoved) {
  SetLogLevel(LogLevel::kOff);
  Simulation simulation(9);
  ClusterWorld world(simulation, ThingsOptions(/*clients=*/1));
  CreateWithThings(simulation, world);
  const HostId leader = world.LeaderOf(1);
  ASSERT_NE(leader, 0u);
  for (const HostId host : world.Hosts(MachineKind::kCoordinator)) {
    world.network().Block(leader, host);
    world.network().Block(host, leader);
  }
  // It would transfer its leadership early if it learned that its peers have contact.
  for (const HostId host : world.Hosts(MachineKind::kNode))
    world.network().Cut(leader, host, std::string(ContactCheck::kPrefix));
  meta::NodeRequest request;
  for (uint64_t node = 1; node <= 3; ++node) {
    if (world.HostOf(node) == leader) request.set_node(node);
  }
  ASSERT_NE(request.node(), 0u);
  simulation.RunFor(seconds(15));  // it is silent
  const auto removed =
      world.administration().Administer<meta::AdminResponse>("RemoveNode", request);
  ASSERT_TRUE(removed.ok()) << removed.status();
  ASSERT_EQ(world.LeaderOf(1), leader);
  world.network().UnblockAll();
  simulation.RunFor(seconds(10));
  EXPECT_NE(world.LeaderOf(1), leader);
  const KeySchema key{.partition = {"id", AttributeType::kString}};
  const auto made = world.administration().CreateTable("others", key);
  EXPECT_TRUE(made.ok()) << made.status();
}

// Protects a partition from two removed nodes that hand over to each other for ever.
class TwoRemovedNodesTest : public ::testing::TestWithParam<uint64_t> {};

TEST_P(TwoRemovedNodesTest, HandOverToWhoStays) {
  SetLogLevel(LogLevel::kOff);
  Simulation simulation(GetParam());
  ClusterWorld world(simulation, ThingsOptions(/*clients=*/1));
  CreateWithThings(simulation, world);
  // The last replica, which nobody would hand over to who takes the first that is fit.
  const auto partitions = world.Partitions();
  const auto& replicas = partitions.at(1).partition().replicas();
  const auto last = std::max_element(replicas.begin(), replicas.end(),
                                     [](const auto& a, const auto& b) { return a.id() < b.id(); });
  const HostId stays = world.HostOf(last->node());
  for (const auto& replica : replicas) {
    if (replica.node() == last->node()) continue;
    for (const HostId host : world.Hosts(MachineKind::kCoordinator)) {
      world.network().Block(world.HostOf(replica.node()), host);
      world.network().Block(host, world.HostOf(replica.node()));
    }
  }
  simulation.RunFor(seconds(15));  // they are silent
  for (const auto& replica : replicas) {
    if (replica.node() == last->node()) continue;
    meta::NodeRequest request;
    request.set_node(replica.node());
    request.set_force(true);
    const auto removed =
        world.administration().Administer<meta::AdminResponse>("RemoveNode", request);
    ASSERT_TRUE(removed.ok()) << removed.status();
  }
  world.network().UnblockAll();
  simulation.RunFor(seconds(20));
  for (int looks = 0; looks < 100; ++looks) {
    simulation.RunFor(std::chrono::milliseconds(100));
    ASSERT_EQ(world.LeaderOf(1), stays);
  }
  const KeySchema key{.partition = {"id", AttributeType::kString}};
  const auto made = world.administration().CreateTable("others", key);
  EXPECT_TRUE(made.ok()) << made.status();
}

INSTANTIATE_TEST_SUITE_P(Seeds, TwoRemovedNodesTest, ::testing::Range<uint64_t>(1, 5));

}  // namespace
}  // namespace ringleader::simulation
