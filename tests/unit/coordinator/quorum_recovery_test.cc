// Protects which survivor `ringctl recover` chooses, and what it says may be lost.
#include "coordinator/placement/quorum_recovery.h"

#include <gtest/gtest.h>

#include "tests/unit/coordinator/three_nodes.h"

namespace ringleader::coordinator {
namespace {

class QuorumRecoveryTest : public ::testing::Test {
 protected:
  void SetUp() override {
    FormThreeNodes(metadata_);
    const v1::PartitionRecord& record = metadata_.partitions().begin()->second;
    partition_ = record.partition().id();
    for (const v1::Replica& replica : record.wish()) {
      seen_[replica.node()].complete = true;
      ReportOn(replica.node()).set_partition(partition_);
      ReportOn(replica.node()).set_replica(replica.id());
      EndsAt(replica.node(), 2, 10);
    }
    v1::ReplicaReport& leader = ReportOn(1);
    leader.set_leads(true);
    leader.set_term(2);
    leader.set_configuration_version(1);
    leader.set_configuration_committed(true);
    for (const v1::Replica& replica : record.wish()) {
      v1::Replica& member = *leader.add_members() = replica;
      member.set_voter(true);
    }
    for (const v1::Command& command :
         Balancer(BalancerOptions()).Decide(metadata_, seen_, Instant()).commands)
      metadata_.Apply(command);
    leader.set_leads(false);
    ASSERT_EQ(metadata_.partitions().begin()->second.partition().leader_term(), 2);
  }

  v1::ReplicaReport& ReportOn(uint64_t node) { return seen_[node].replicas[partition_]; }
  void EndsAt(uint64_t node, uint64_t term, uint64_t index) {
    ReportOn(node).set_last_term(term);
    ReportOn(node).set_last_index(index);
  }
  void Dies(uint64_t node) {
    v1::Command command;
    command.mutable_set_node_alive()->set_node(node);

    ASSERT_TRUE(metadata_.Apply(command).ok());
  }
  RecoveryPlan Plan(bool discard_lost = false) {
    return PlanRecovery(metadata_, seen_, discard_lost).value();
  }

  Metadata metadata_;
  Observations seen_;
  uint64_t partition_ = 0;
};

TEST_F(QuorumRecoveryTest, AHealthyMajorityIsLeftToElectALeader) {
  Dies(1);
  EXPECT_EQ(Plan().description.groups_size(), 0);
}

TEST_F(QuorumRecoveryTest, AChangeThatNeedsAnEmptyVoterIsRecoveredFromTheLongestLog) {
  const auto change_to = [this](const std::set<uint64_t>& nodes) {
    for (v1::Replica& member : *ReportOn(1).mutable_members())
      member.set_voter(nodes.contains(member.node()));
    ReportOn(1).set_joint(true);
    ReportOn(1).set_configuration_version(2);
    return Plan().description;
  };
  EndsAt(1, 2, 11);
  EndsAt(3, 0, 0);
  EXPECT_EQ(change_to({1, 2}).groups_size(), 0);
  const v1::RecoverResponse plan = change_to({2, 3});
  ASSERT_EQ(plan.groups_size(), 1);
  EXPECT_EQ(plan.groups(0).chosen_node(), 1);
  EXPECT_EQ(plan.groups(0).loss(), v1::GroupRecovery::LOSS_NONE);
  EXPECT_EQ(change_to({3}).groups(0).loss(), v1::GroupRecovery::LOSS_RECENT);
  ReportOn(3).set_failure("its state is being rebuilt from its peers");
  EXPECT_EQ(change_to({2, 3}).groups_size(), 0);
}

TEST_F(QuorumRecoveryTest, ALoneSurvivorMayLackRecentWrites) {
  Dies(1);
  Dies(2);
  const RecoveryPlan plan = Plan();
  EXPECT_EQ(plan.description.groups(0).chosen_node(), 3);
  EXPECT_EQ(plan.description.groups(0).loss(), v1::GroupRecovery::LOSS_RECENT);
  EXPECT_EQ(plan.command.lost_nodes_size(), 2);
}

TEST_F(QuorumRecoveryTest, EntriesOfUnknownFateAreNamedAndTheLatestTermWins) {
  EndsAt(2, 3, 8);
  for (const uint64_t node : {1, 2}) {
    ReportOn(node).set_lost_end(true);
    ReportOn(node).set_promised_index(12);
  }
  const RecoveryPlan plan = Plan();
  EXPECT_EQ(plan.description.groups(0).chosen_node(), 2);
  EXPECT_EQ(plan.description.groups(0).doubtful_through(), 12);
  EXPECT_EQ(plan.description.groups(0).loss(), v1::GroupRecovery::LOSS_RECENT);
  EXPECT_EQ(plan.command.lost_nodes_size(), 0);
}

TEST_F(QuorumRecoveryTest, APartitionWithoutSurvivorsIsRecreatedOnlyOnRequest) {
  Dies(1);
  Dies(2);
  EndsAt(3, 0, 0);
  EXPECT_EQ(Plan().description.groups(0).loss(), v1::GroupRecovery::LOSS_ALL);
  EXPECT_EQ(Plan().command.partitions_size(), 0);
  EXPECT_TRUE(Plan(/*discard_lost=*/true).command.partitions(0).recovery().creates());
}

TEST_F(QuorumRecoveryTest, AReplicaThatCannotOpenIsNotDiscardedUntilItsNodeHasNoDataLeft) {
  Dies(1);
  EndsAt(2, 0, 0);
  ReportOn(2).set_failure("RESOURCE_EXHAUSTED: no free inodes");
  // Node 2 may have the only copy of a write that node 3 has missed.
  for (const uint64_t other_index : {0, 10}) {
    EndsAt(3, 2, other_index);
    const RecoveryPlan plan = Plan(/*discard_lost=*/true);
    EXPECT_TRUE(plan.description.groups(0).unreadable());
    EXPECT_EQ(plan.command.partitions_size() + plan.command.lost_nodes_size(), 0);
  }
  ReportOn(2).set_state_missing(true);
  EXPECT_EQ(Plan().description.groups(0).chosen_node(), 3);
}

}  // namespace
}  // namespace ringleader::coordinator
