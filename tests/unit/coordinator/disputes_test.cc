// Protects a partition whose replicas differ without a majority: its alarm lasts, and the balancer
// does not copy the data of a leader that may be the wrong one.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coordinator/metadata/replay_gates.h"
#include "tests/unit/coordinator/balancer_model.h"
#include "tests/unit/coordinator/three_nodes.h"

namespace ringleader::coordinator {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class DisputesTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kPartitions = 4;

  void SetUp() override { ASSERT_TRUE(cluster_.JoinAndSettle({"a", "b", "c"}, 200)); }

  uint64_t ReplicaOn(uint64_t node, uint64_t partition) const {
    for (const v1::Replica& replica : cluster_.metadata().partitions().at(partition).wish()) {
      if (replica.node() == node) return replica.id();
    }
    return 0;
  }

  // The nodes report these hashes for one round. Newer hashes then displace them.
  void ReportOnce(uint64_t partition, const std::map<uint64_t, uint64_t>& hashes_by_node) {
    for (const auto& [node, hash] : hashes_by_node)
      cluster_.hashes[ReplicaOn(node, partition)] = hash;
    cluster_.Round();
    cluster_.hashes.clear();
  }

  void DisputeAll() {
    for (uint64_t partition = 1; partition <= kPartitions; ++partition)
      ReportOnce(partition, {{1, 7}, {2, 8}, {3, 9}});
  }

  void MoveReplica(uint64_t partition, uint64_t from, uint64_t to) {
    v1::Command command;
    v1::PlanMove& move = *command.mutable_plan_move();
    move.set_partition(partition);
    move.set_expected_plan_version(cluster_.metadata().partitions().at(partition).plan_version());
    move.set_add_node(to);
    move.set_reason(kOperatorsMove);
    move.set_remove_replica(ReplicaOn(from, partition));
    ASSERT_TRUE(cluster_.Apply(command).ok());
    ASSERT_GE(cluster_.RunUntilSettled(200), 0);
  }

  ModelCluster cluster_{1, kPartitions, 3};
};

TEST_F(DisputesTest, TheAlarmOutlastsTheReports) {
  ReportOnce(2, {{1, 7}, {2, 8}, {3, 9}});
  ReportOnce(2, {{1, 7}, {3, 9}});
  cluster_.Run(600);
  EXPECT_THAT(cluster_.disputes().Alarms(Metadata()),
              ElementsAre(HasSubstr("Partition 2: its replicas on node 1, node 2, node 3 hold")));
}

TEST_F(DisputesTest, AMajorityEndsTheDispute) {
  ReportOnce(2, {{1, 7}, {2, 8}});
  ASSERT_TRUE(cluster_.disputes().Contains(2));
  ReportOnce(2, {{1, 7}, {2, 8}, {3, 7}});
  EXPECT_THAT(cluster_.disputes().Alarms(Metadata()), IsEmpty());
}

// The model never rebuilds, so the outvoted replicas keep reporting their hashes.
TEST_F(DisputesTest, AnOutvotedLeaderStepsDownAndDoesNotLeadAgain) {
  for (uint64_t partition = 1; partition <= kPartitions; ++partition) {
    cluster_.SetLeader(partition, 2);
    for (const uint64_t node : {1, 2, 3})
      cluster_.hashes[ReplicaOn(node, partition)] = node == 2 ? 8 : 7;
  }
  for (int round = 0; round < 200; ++round) {
    cluster_.Round();
    ASSERT_FALSE(cluster_.Leaders().contains(2)) << round;
  }
}

TEST_F(DisputesTest, TheLeaderThatTheOperatorChoseStays) {
  DisputeAll();
  for (uint64_t partition = 1; partition <= kPartitions; ++partition)
    cluster_.SetLeader(partition, 2);
  cluster_.Run(200);
  EXPECT_THAT(cluster_.Leaders(), ElementsAre(std::pair(2, kPartitions)));
}

TEST_F(DisputesTest, ANewNodeGetsNoCopy) {
  DisputeAll();
  const uint64_t spare = cluster_.Join("d");
  cluster_.Run(200);
  EXPECT_FALSE(cluster_.Loads().contains(spare));
}

TEST_F(DisputesTest, ADeadNodeIsNotReplacedByACopyOfTheLeader) {
  DisputeAll();
  const uint64_t spare = cluster_.Join("d");
  cluster_.Stop(3);
  cluster_.Run(200);
  EXPECT_FALSE(cluster_.Loads().contains(spare));
}

TEST_F(DisputesTest, TheDisputeEndsWhenTheLastDifferingReplicaHasMoved) {
  DisputeAll();
  const uint64_t spare = cluster_.Join("d");
  cluster_.SetLeader(2, 1);
  MoveReplica(2, 2, spare);
  EXPECT_TRUE(cluster_.disputes().Contains(2));
  MoveReplica(2, 3, 2);
  EXPECT_FALSE(cluster_.disputes().Contains(2));
  EXPECT_TRUE(cluster_.disputes().Contains(1));
}

class DisputedPartitionTest : public ::testing::Test {
 protected:
  void SetUp() override { FormThreeNodes(metadata_, replay::kDisputes.version); }

  void Dispute() {
    Divergence divergence{.partition = 1, .index = 20};
    for (const v1::Replica& replica : metadata_.partitions().at(1).wish())
      divergence.all.push_back(
          {.node = replica.node(), .replica = replica.id(), .hash = replica.id()});
    disputes_.Update(metadata_, {divergence}, {});
  }

  Metadata metadata_;
  Disputes disputes_;
};

TEST_F(DisputedPartitionTest, IsForgottenIfTwoPassesDoNotFindItAgain) {
  Dispute();
  Instant later;
  later.raw = later.boot += std::chrono::hours(47);
  disputes_.Update(metadata_, {}, later);
  EXPECT_TRUE(disputes_.Contains(1));
  later.raw = later.boot += std::chrono::hours(1);
  disputes_.Update(metadata_, {}, later);
  EXPECT_FALSE(disputes_.Contains(1));
}

TEST_F(DisputedPartitionTest, DoesNotSplitForItsSize) {
  Observations seen;
  for (const v1::Replica& replica : metadata_.partitions().at(1).wish()) {
    seen[replica.node()].free_bytes = uint64_t{1} << 40;
    seen[replica.node()].replicas[1].set_replica(replica.id());
    seen[replica.node()].replicas[1].set_applied(1);
  }
  v1::ReplicaReport& report = seen[1].replicas[1];
  report.set_bytes(2000);
  report.set_divisible_by_bytes(true);
  const auto splits = [&] {
    Decision decision;
    std::set<uint64_t> splitting;
    SplitPlanner({.bytes = 1000})
        .Decide(metadata_, seen, {{1, {1, &report}}}, disputes_, {}, decision, splitting);
    return splitting.contains(1);
  };
  EXPECT_TRUE(splits());
  Dispute();
  EXPECT_FALSE(splits());
}

TEST_F(DisputedPartitionTest, OutlastsTheMetadataLeader) {
  Dispute();
  std::vector<v1::Command> commands;
  disputes_.AddCommands(metadata_, commands);
  ASSERT_EQ(commands.size(), 1);
  ASSERT_TRUE(metadata_.Apply(commands[0]).ok());
  Disputes successor;
  successor.Update(*Metadata::FromImage(metadata_.Image()), {}, {});
  EXPECT_EQ(successor.Alarms(Metadata()), disputes_.Alarms(Metadata()));
  successor.AddCommands(metadata_, commands);
  EXPECT_EQ(commands.size(), 1);
}

}  // namespace
}  // namespace ringleader::coordinator
