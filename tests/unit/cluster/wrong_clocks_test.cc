// Protects which wrong clocks withdraw a time that was reported as restorable.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/base/logging.h"
#include "tests/simulation/cluster/native_requests.h"
#include "tests/simulation/cluster/workloads/cluster_triggers.h"
#include "tests/unit/cluster/things_table.h"

namespace ringleader::simulation {
namespace {

class WrongClocksTest : public testing::Test {
 protected:
  WrongClocksTest() {
    SetLogLevel(LogLevel::kOff);
    CreateWithThings(simulation_, world_);
    request_.set_table("things");
    request_.set_enable(true);
    EXPECT_TRUE(Ask("UpdateContinuousBackups").ok());
    simulation_.RunFor(std::chrono::seconds(15));
    reported_us_ = Ask("DescribeContinuousBackups").value().backups(0).latest_us();
  }

  static ClusterOptions OptionsWithJobs(Simulation& simulation) {
    ClusterOptions options = ThingsOptions(/*clients=*/1);
    options.coordinators = 1;
    options.jobs.emplace();
    options.jobs->rescan_after = std::chrono::seconds(100);
    options.trigger_targets = Triggers::NewTarget(simulation);
    return options;
  }

  absl::StatusOr<coordinator::v1::BackupResponse> Ask(absl::string_view method) {
    request_.set_request_id(request_.request_id() + 1);
    return world_.administration().Administer<coordinator::v1::BackupResponse>(method, request_);
  }

  void Jump(const std::vector<HostId>& hosts, int step_s) {
    for (const HostId host : hosts)
      world_.machine(host).clock->JumpWall(std::chrono::seconds(step_s));
  }

  // Each description starts a pass of the history.
  absl::Status RestoreAfterPasses() {
    for (int pass = 0; pass < 3; ++pass) {
      EXPECT_TRUE(Ask("DescribeContinuousBackups").ok());
      simulation_.RunFor(std::chrono::seconds(5));
    }
    request_.set_time_us(reported_us_);
    request_.set_target_table("restored");
    return Ask("RestoreTable").status();
  }

  Simulation simulation_{3};
  ClusterWorld world_{simulation_, OptionsWithJobs(simulation_)};
  coordinator::v1::BackupRequest request_;
  int64_t reported_us_ = 0;
};

TEST_F(WrongClocksTest, AMetadataLeaderThatIsBehindWithdrawsNothing) {
  Jump({1}, -60);
  EXPECT_EQ(RestoreAfterPasses(), absl::OkStatus());
}

TEST_F(WrongClocksTest, AMachineWithBothLeadersThatIsBehindWithdrawsNothing) {
  Jump({1, world_.LeaderOf(1)}, -60);
  EXPECT_EQ(RestoreAfterPasses(), absl::OkStatus());
}

// A node dates a change by its own clock alone if it has not heard the metadata leader. A new scan
// at that time would take the correct clocks for ones that were set back.
TEST_F(WrongClocksTest, ANodeThatIsAheadWithdrawsNothingAndStartsNoScanInTheFuture) {
  NativeClient client(world_);
  world_.Kill(1);
  const HostId ahead = world_.LeaderOf(1);
  world_.Kill(ahead);
  Jump({ahead}, 600);
  world_.Start(ahead);
  simulation_.RunFor(std::chrono::seconds(30));
  const auto replica_at = [this](HostId host) { return world_.machine(host).runtime()->Find(1); };
  replica_at(world_.LeaderOf(1))->Transfer(replica_at(ahead)->id(), [](const absl::Status&) {});
  simulation_.RunFor(std::chrono::seconds(1));
  ASSERT_EQ(world_.LeaderOf(1), ahead);
  ASSERT_EQ(client.Execute(PutJson("things", R"({"id":"a"})")).error(), data::v1::ERROR_NONE);
  world_.Start(1);
  simulation_.RunFor(std::chrono::seconds(100));
  EXPECT_EQ(RestoreAfterPasses(), absl::OkStatus());
  request_.clear_time_us();
  EXPECT_EQ(Ask("ListBackups").value().backups_size(), 1);
}

// The partition's time stands still, so each new backup would be due for a new scan at once.
TEST_F(WrongClocksTest, ALeaderThatIsBehindCausesNoScansUntilItsClockIsCorrected) {
  const HostId leader = world_.LeaderOf(1);
  Jump({leader}, -600);
  simulation_.RunFor(std::chrono::seconds(140));
  ASSERT_EQ(Ask("ListBackups").value().backups_size(), 1);
  Jump({leader}, 600);
  simulation_.RunFor(std::chrono::seconds(70));
  EXPECT_EQ(Ask("ListBackups").value().backups_size(), 2);
}

TEST_F(WrongClocksTest, MostClocksThatAreSetBackWithdrawTheTimesThatOccurAgain) {
  Jump({1, kNodeHosts + 1, kNodeHosts + 2}, -60);
  EXPECT_THAT(RestoreAfterPasses().ToString(), testing::HasSubstr("the clocks disagreed"));
}

}  // namespace
}  // namespace ringleader::simulation
