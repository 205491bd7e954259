// Protects the recovery of a group whose change from three voters to two needs a lost replica.
#include <gtest/gtest.h>

#include "common/base/logging.h"
#include "tests/simulation/cluster/native_requests.h"
#include "tests/unit/cluster/things_table.h"

namespace ringleader::simulation {
namespace {

class StalledChangeTest : public testing::Test {
 protected:
  StalledChangeTest() {
    SetLogLevel(LogLevel::kOff);
    CreateWithThings(simulation_, world_);
  }

  // Demotes one follower. Returns the other, which is paused before it learns of the change.
  replication::Member BeginChange(HostId leader) {
    const auto replica = world_.machine(leader).runtime()->Replicas().at(0);
    std::vector<replication::Member> followers = replica->view().configuration.voters;
    std::erase(followers, replica->view().leader);
    const uint64_t node = followers[0].node;
    world_.Pause(leader > kNodeHosts ? world_.HostOf(node) : static_cast<HostId>(node));
    replica->ChangeMembers({replica->view().leader, followers[0]}, {followers[1]},
                           [](const auto& begun) { EXPECT_TRUE(begun.ok()) << begun.status(); });
    simulation_.RunFor(std::chrono::seconds(4));
    return followers[0];
  }

  void RecoverWithoutLoss() {
    using coordinator::v1::RecoverResponse;
    coordinator::v1::RecoverRequest request;
    const auto plan = world_.administration().Administer<RecoverResponse>("Recover", request);
    ASSERT_TRUE(plan.ok()) << plan.status();
    ASSERT_EQ(plan->groups_size(), 1);
    EXPECT_EQ(plan->groups(0).loss(), coordinator::v1::GroupRecovery::LOSS_NONE);
    request.set_confirm(plan->fingerprint());
    ASSERT_TRUE(world_.administration().Administer<RecoverResponse>("Recover", request).ok());
  }

  Simulation simulation_{5};
  ClusterWorld world_{simulation_, ThingsOptions(/*clients=*/1)};
};

TEST_F(StalledChangeTest, APartitionKeepsItsWritesAndBecomesHealthy) {
  NativeClient client(world_);
  ASSERT_EQ(client.Execute(PutJson("things", R"({"id":"a"})")).error(), data::v1::ERROR_NONE);
  const uint64_t partition = world_.Partitions().begin()->first;
  const replication::Member lost = BeginChange(world_.LeaderOf(partition));
  ClusterMachine& machine = world_.machine(world_.HostOf(lost.node));
  machine.harmed = true;
  const_cast<replication::Runtime*>(machine.runtime())
      ->DestroyReplica(partition, lost.replica, [](const auto& done) { EXPECT_TRUE(done.ok()); });
  world_.Resume(machine.host);
  simulation_.RunFor(std::chrono::seconds(15));
  ASSERT_EQ(world_.LeaderOf(partition), 0);

  RecoverWithoutLoss();
  simulation_.RunFor(std::chrono::seconds(60));
  EXPECT_TRUE(client.Execute(GetById("things", "a")).found());
  std::string why_not;
  EXPECT_TRUE(world_.Healthy(&why_not) && world_.ReplicasAgree("things", &why_not)) << why_not;
}

TEST_F(StalledChangeTest, TheCoordinatorsKeepTheirTables) {
  world_.Kill(static_cast<HostId>(BeginChange(world_.MetadataLeader()).node));
  simulation_.RunFor(std::chrono::seconds(15));
  ASSERT_EQ(world_.MetadataLeader(), 0);

  RecoverWithoutLoss();
  simulation_.RunFor(std::chrono::seconds(15));
  EXPECT_NE(world_.MetadataLeader(), 0);
  EXPECT_TRUE(world_.administration().DescribeTable("things").ok());
}

}  // namespace
}  // namespace ringleader::simulation
