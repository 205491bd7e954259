// Protects the bound on expired items that are still stored.
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "tests/simulation/cluster/native_requests.h"
#include "tests/unit/cluster/things_table.h"

namespace ringleader::simulation {
namespace {

TEST(ExpiryRateTest, ExpiryKeepsUpWithAWriterThatOutrunsTheBackgroundBudget) {
  constexpr int kItemsPerSecond = 200;
  constexpr int kLifetimeSeconds = 5;
  ClusterOptions options = ThingsOptions(/*clients=*/1);
  options.nodes = options.nodes_max = options.replicas = 1;
  options.node.walk_bytes_per_second = options.node.partition.walk_step_bytes = 4 << 10;
  Simulation simulation(1);
  ClusterWorld world(simulation, options);
  CreateWithThings(simulation, world);
  CHECK_OK(world.administration().CreateTableWithOptions("sessions", {.partition = {"id"}},
                                                         {.expiry_attribute = "until"}));
  NativeClient client(world);
  for (int id = 0; id < 60 * kItemsPerSecond; ++id) {
    const int64_t now_s = world.machine(kNodeHosts + 1).clock->WallMicros() / 1'000'000;
    const std::string item =
        absl::StrCat(R"({"id":")", id, R"(","until":)", now_s + kLifetimeSeconds, "}");
    ASSERT_EQ(client.Execute(PutJson("sessions", item)).message(), "");
    simulation.RunFor(std::chrono::milliseconds(1000 / kItemsPerSecond));
  }
  data::v1::Request scan;
  scan.set_table_name("sessions");
  scan.mutable_scan()->set_count_only(true);
  const auto stored = static_cast<int>(client.Execute(scan).page().count());
  EXPECT_GT(stored, kLifetimeSeconds * kItemsPerSecond / 2);
  EXPECT_LT(stored, (kLifetimeSeconds + 10) * kItemsPerSecond);
}

}  // namespace

}  // namespace ringleader::simulation
