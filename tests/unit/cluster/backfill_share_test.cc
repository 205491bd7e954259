// Protects that a backfill ends while the passes that count items could use the whole budget.
#include <gtest/gtest.h>

#include "common/base/logging.h"
#include "tests/simulation/cluster/native_requests.h"
#include "tests/unit/cluster/things_table.h"

namespace ringleader::simulation {
namespace {

TEST(BackfillShareTest, ASmallIndexDoesNotWaitForThePassOverALargeTable) {
  SetLogLevel(LogLevel::kOff);
  Simulation simulation(7);
  ClusterOptions options = ThingsOptions(/*clients=*/1);
  options.coordinators = 1;
  options.node.walk_bytes_per_second = options.node.partition.walk_step_bytes = 4 << 10;
  ClusterWorld world(simulation, options);
  CreateWithThings(simulation, world);
  client::Connection& connection = world.administration();
  ASSERT_TRUE(connection.CreateTable("large", {.partition = {"id"}}).ok());
  NativeClient client(world);
  for (int i = 0; i < 100; ++i) {
    const std::string item =
        absl::StrCat(R"({"id":")", i, R"(","text":")", std::string(4000, 'x'), "\"}");
    ASSERT_EQ(client.Execute(PutJson(i < 8 ? "things" : "large", item)).error(),
              data::v1::ERROR_NONE);
  }
  simulation.RunFor(std::chrono::seconds(5));

  coordinator::v1::UpdateTableRequest update;
  update.set_name("things");
  coordinator::v1::Index& index = *update.add_create_indexes();
  index.set_name("by-id");
  index.set_global(true);
  index.add_partition_key()->set_name("id");
  ASSERT_TRUE(connection.Administer<coordinator::v1::TableResponse>("UpdateTable", update).ok());
  // 32 KB take 16 s at half of the rate.
  simulation.RunFor(std::chrono::seconds(25));
  EXPECT_EQ(connection.DescribeTable("things").value().indexes.at(0).state, IndexState::kActive);
}

}  // namespace
}  // namespace ringleader::simulation
