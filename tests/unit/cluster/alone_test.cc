// Protects the data plane from the loss of the coordinators: a partition with a leader serves
// without them, and one whose nodes have all restarted waits for them.
#include <gtest/gtest.h>

#include <memory>

#include "absl/strings/match.h"
#include "common/base/logging.h"
#include "tests/simulation/cluster/cluster_world.h"
#include "tests/unit/cluster/things_table.h"

namespace ringleader::simulation {
namespace {

using std::chrono::seconds;

TEST(AloneTest, NodesThatAllRestartWaitForACoordinatorAndThenServeWithoutOne) {
  SetLogLevel(LogLevel::kOff);
  Simulation simulation(11);
  ClusterWorld world(simulation, ThingsOptions(/*clients=*/1, /*partitions=*/4));
  CreateWithThings(simulation, world);
  Item item;
  item.Set("id", AttributeValue::String("a"));
  const auto before = world.connection(0).Put("things", item, {});
  ASSERT_TRUE(before.ok()) << before.status();

  for (const HostId host : world.Hosts(MachineKind::kCoordinator)) world.CutPower(host);
  for (const HostId host : world.Hosts(MachineKind::kNode)) world.CutPower(host);
  simulation.RunFor(seconds(1));
  for (const HostId host : world.Hosts(MachineKind::kNode)) world.Start(host);
  simulation.RunFor(seconds(60));
  const absl::Status waiting = world.connection(0).Put("things", item, {}).status();
  EXPECT_TRUE(absl::StrContains(waiting.message(), "waits for a coordinator")) << waiting;

  for (const HostId host : world.Hosts(MachineKind::kCoordinator)) world.Start(host);
  simulation.RunFor(seconds(20));
  for (const HostId host : world.Hosts(MachineKind::kCoordinator)) world.CutPower(host);
  for (int number = 0; number < 20; ++number) {
    item.Set("id", AttributeValue::String("b" + std::to_string(number)));
    const auto put = world.connection(0).Put("things", item, {});
    ASSERT_TRUE(put.ok()) << put.status();
  }
}

}  // namespace
}  // namespace ringleader::simulation
