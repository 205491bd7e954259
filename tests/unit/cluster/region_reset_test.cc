// Protects that a replica of a global table is repaired after a reset, and is not detached.
#include <gtest/gtest.h>

#include "common/base/logging.h"
#include "tests/simulation/regions/region_workload.h"

namespace ringleader::simulation {
namespace {

TEST(RegionResetTest, ARepairWaitsForAPeerWhoseVersionIsUnknown) {
  SetLogLevel(LogLevel::kOff);
  Simulation simulation(1);
  Random random(5);
  RegionWorld world(simulation, random);
  world.Introduce();
  RegionWorkload(world, random.Fork()).CreateTable();
  for (const char* const region : {"west", "north"}) {
    world.Await("joining", [&] { return world.Call(0, "AddReplica", region).status(); });
    simulation.RunFor(std::chrono::seconds(10));
  }

  for (const bool is_cut : {true, false}) {
    world.SetCut(0, 2, is_cut);
    world.SetCut(2, 0, is_cut);
    if (is_cut) world.DropHistory(0, /*forgets_peers=*/true);
    simulation.RunFor(std::chrono::seconds(15));
  }
  const coordinator::v1::Table table = world.Describe(0).value();
  EXPECT_EQ(table.schema().replication().detached(), "");
  EXPECT_NE(table.schema().replication().repair(), 0);
  EXPECT_EQ(world.violation(), "");
}

}  // namespace
}  // namespace ringleader::simulation
