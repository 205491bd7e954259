// Protects the console's charts: an application's cache hits reach the metadata leader through the
// nodes, and are counted once, whichever server has failed.
#include <gtest/gtest.h>

#include "common/base/logging.h"
#include "ringleader/coordinator/v1/gateways.pb.h"
#include "tests/unit/cluster/things_table.h"

namespace ringleader::simulation {
namespace {

class TrafficReportsTest : public ::testing::Test {
 protected:
  TrafficReportsTest() {
    SetLogLevel(LogLevel::kOff);
    CreateWithThings(simulation_, world_);
  }

  static ClusterOptions Options() {
    ClusterOptions options = ThingsOptions(/*clients=*/1);
    options.cache_bytes = {1 << 20};
    return options;
  }

  // Writes once and reads ten times in each second.
  void RunApplication(int whole_seconds) {
    Item item;
    item.Set("id", AttributeValue::String("hot"));
    for (int second = 0; second < whole_seconds; ++second) {
      world_.connection(0).Put("things", item).IgnoreError();
      for (int read = 0; read < 10; ++read) {
        world_.connection(0).Get("things", item).IgnoreError();
        simulation_.RunFor(std::chrono::milliseconds(100));
      }
    }
  }

  void ExpectCharts() {
    RunApplication(40);
    const auto traffic = world_.administration().Administer<coordinator::v1::TrafficResponse>(
        "/ringleader.coordinator.v1.Gateways/GetTraffic", coordinator::v1::TrafficRequest());
    ASSERT_TRUE(traffic.ok()) << traffic.status();
    ASSERT_FALSE(traffic->intervals().empty());
    const auto& newest = *traffic->intervals().rbegin();
    EXPECT_LE(newest.age_ms(), 11'000U);
    // An interval has five seconds, and the client reports with its writes and renewals.
    EXPECT_NEAR(newest.counts().application_hits(), 45, 12);
    EXPECT_NEAR(newest.counts().application_misses(), 5, 3);
    EXPECT_GT(*newest.counts().node_requests_within().rbegin(), 0);
  }

  Simulation simulation_{1};
  ClusterWorld world_{simulation_, Options()};
};

TEST_F(TrafficReportsTest, TheyContinueWithoutAnyOneCoordinator) {
  for (const HostId host : world_.Hosts(MachineKind::kCoordinator)) {
    SCOPED_TRACE(host);
    world_.Kill(host);
    ExpectCharts();
    world_.Start(host);
    simulation_.RunFor(std::chrono::seconds(5));
  }
}

TEST_F(TrafficReportsTest, TheyContinueAfterTheNodesRestart) {
  RunApplication(60);  // The old totals stay above the new ones.
  for (const HostId host : world_.Hosts(MachineKind::kNode)) {
    world_.Kill(host);
    world_.Start(host);
  }
  ExpectCharts();
}

}  // namespace
}  // namespace ringleader::simulation
