// Protects work that a fault interrupts at its worst moment. Seeded runs rarely find that moment.
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "tests/simulation/cluster/native_requests.h"
#include "tests/unit/cluster/things_table.h"

namespace ringleader::simulation {
namespace {

class InterruptedWorkTest : public testing::Test {
 protected:
  using Response = coordinator::v1::BackupResponse;

  InterruptedWorkTest() {
    SetLogLevel(LogLevel::kOff);
    CreateWithThings(simulation_, world_);
    client_.emplace(world_);
    simulation_.RunFor(std::chrono::seconds(10));
  }
  // Each partition has one replica, so a cut link between the nodes ends no term.
  static ClusterOptions Options() {
    ClusterOptions options = ThingsOptions(/*clients=*/1, /*partitions=*/2);
    options.coordinators = options.replicas = 1;
    options.nodes = options.nodes_max = 2;
    options.jobs = backup::JobLimits();
    options.jobs->checkpoint_period = Duration(0);
    options.jobs->file_bytes = 50;
    options.jobs->page_items = 2;
    return options;
  }
  HostId LeaderOfItem(const std::string& id) {
    const client::ClusterMap& map = client_->map();
    const uint64_t table = map.FindTable("things")->schema.id;
    return world_.LeaderOf(
        map.FindByToken(model::TokenOfKey(table, AttributeValue::String(id)))->id());
  }
  int64_t Stored(const std::string& table, const std::string& id) {
    const data::v1::Response read = client_->Execute(GetById(table, id));
    return read.found() ? NumberIn(read.item(), "n") : 0;
  }
  Response Ask(absl::string_view method, const coordinator::v1::BackupRequest& request) {
    return world_.administration().Administer<Response>(method, request).value();
  }

  Simulation simulation_{12};
  ClusterWorld world_{simulation_, Options()};
  std::optional<NativeClient> client_;
};

TEST_F(InterruptedWorkTest, AParticipantKeepsItsLocksWhileTheHomeDoesNotAnswer) {
  constexpr Duration kHop = std::chrono::milliseconds(20);
  std::string other = "other";
  while (LeaderOfItem(other) == LeaderOfItem("first") && other.size() < 100) other += '+';
  const HostId home = LeaderOfItem("first");
  const HostId participant = LeaderOfItem(other);
  ASSERT_NE(home, participant);
  for (Duration after(0); after <= 6 * kHop; after += kHop / 2) {
    world_.network().SlowLink(home, participant, kHop);
    world_.network().SlowLink(participant, home, kHop);
    client_->Send(
        WriteTransaction({AddById("things", "first", "n", 1), AddById("things", other, "n", 1)}),
        [](const data::v1::Response&) {});
    simulation_.RunFor(after);
    world_.network().Block(home, participant);
    simulation_.RunFor(std::chrono::seconds(15));
    world_.network().UnblockAll();
    simulation_.RunFor(std::chrono::seconds(15));
    ASSERT_EQ(Stored("things", other), Stored("things", "first")) << after.count();
  }
  EXPECT_GT(Stored("things", "first"), 0);
}

TEST_F(InterruptedWorkTest, ARestoreResumesWithTheFirstFileThatItHadNotLoaded) {
  constexpr int kItems = 60;
  for (int id = 0; id < kItems; ++id)
    ASSERT_EQ(client_->Execute(AddById("things", absl::StrCat(id), "n", 1)).message(), "");
  coordinator::v1::BackupRequest request;
  request.set_table("things");
  request.set_name("whole");
  request.set_request_id(1);
  request.set_backup(Ask("CreateBackup", request).backups(0).id());
  simulation_.RunFor(std::chrono::seconds(30));
  request.set_target_table("restored");
  request.set_request_id(2);
  Ask("RestoreTable", request);
  double progress = 0;
  for (int left = 10'000; left > 0 && progress < 0.3; --left)
    progress = Ask("DescribeRestore", request).progress();
  ASSERT_GE(progress, 0.3);
  ASSERT_LT(progress, 0.8);
  const HostId coordinator = world_.MetadataLeader();
  world_.Kill(coordinator);
  world_.Start(coordinator);
  simulation_.RunFor(std::chrono::seconds(60));
  for (int id = 0; id < kItems; ++id) EXPECT_EQ(Stored("restored", absl::StrCat(id)), 1) << id;
}

}  // namespace
}  // namespace ringleader::simulation
