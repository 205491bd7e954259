// The metadata of splits and removed nodes, and placement by weight, room and demand.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/routing/map.h"
#include "coordinator/metadata/replay_gates.h"
#include "coordinator/placement/capacity_shares.h"
#include "coordinator/placement/old_splits.h"
#include "coordinator/placement/weights.h"
#include "ringleader/dynamodb/v1/settings.pb.h"
#include "tests/unit/coordinator/balancer_model.h"
#include "tests/unit/coordinator/catalog_fixture.h"

namespace ringleader::coordinator {
namespace {

class ScalingTest : public CatalogFixture {
 protected:
  CommandOutcome FinishSplit(uint64_t partition, uint64_t token) {
    v1::Command command;
    command.mutable_finish_split()->set_partition(partition);
    command.mutable_finish_split()->set_expected_plan_version(1);
    command.mutable_finish_split()->mutable_seal()->set_token(token);
    command.mutable_finish_split()->set_reason(v1::SPLIT_REASON_SIZE);
    return metadata_.Apply(command);
  }
  CommandOutcome Register(uint64_t incarnation) {
    v1::Command command;
    command.mutable_register_node()->set_incarnation(incarnation);
    command.mutable_register_node()->set_address(absl::StrCat("node-", incarnation));
    *command.mutable_register_node()->mutable_versions() = VersionsMessage({.oldest = 1});
    return metadata_.Apply(command);
  }
  // Returns how many nodes could join and leave, one after the other.
  uint64_t JoinAndRemove(uint64_t count) {
    for (uint64_t i = 0; i < count; ++i) {
      const CommandOutcome joined = Register(100 + i);
      if (!joined.ok()) return i;
      v1::Command command;
      command.mutable_set_node_state()->set_node(joined.id);
      command.mutable_set_node_state()->set_to(v1::NODE_STATE_REMOVED);
      EXPECT_TRUE(metadata_.Apply(command).ok());
    }
    return count;
  }
};

TEST_F(ScalingTest, ASplitReplacesItsParentInACompleteMapAndInTheImage) {
  FormAt(replay::kSplits.version);
  EXPECT_EQ(FinishSplit(1, UINT64_MAX).error, v1::ERROR_INVALID);
  ASSERT_TRUE(FinishSplit(1, 100).ok());
  EXPECT_EQ(FinishSplit(1, 100).error, v1::ERROR_CONFLICT);
  metadata_ = Metadata::FromImage(metadata_.Image()).value();
  const v1::MapUpdate map = metadata_.MapSince(0);
  ASSERT_EQ(map.partitions_size(), 3);
  EXPECT_EQ(map.partitions(1).last_token(), 99U);
  EXPECT_EQ(map.partitions(2).first_token(), 100U);
  EXPECT_EQ(map.splits(0).upper(), 4U);
  EXPECT_FALSE(metadata_.MapSince(map.version()).complete());
  EXPECT_EQ(FinishSplit(3, 50).id, 5U);
}

TEST_F(ScalingTest, SplitsReachAClientAsChanges) {
  FormAt(replay::kTrimmedRecords.version);
  client::ClusterMap map;
  ASSERT_TRUE(map.Apply(metadata_.MapSince(0)).ok());
  ASSERT_TRUE(FinishSplit(1, 100).ok());
  ASSERT_TRUE(FinishSplit(3, 50).ok());
  const v1::MapUpdate change = metadata_.MapSince(map.version());
  EXPECT_EQ(change.partitions_size(), 3);
  ASSERT_TRUE(map.Apply(change).ok());
  EXPECT_EQ(map.partitions().size(), 4U);
  EXPECT_EQ(map.FindPartition(1), nullptr);
}

TEST_F(ScalingTest, ASplitKeepsItsReasonWhenBothChildrenSplit) {
  FormAt(replay::kSplitReasons.version);
  ASSERT_TRUE(FinishSplit(1, 100).ok());
  ASSERT_TRUE(FinishSplit(3, 50).ok());
  ASSERT_TRUE(FinishSplit(4, 150).ok());
  metadata_ = Metadata::FromImage(metadata_.Image()).value();
  EXPECT_EQ(metadata_.MapSince(0).splits(0).reason(), v1::SPLIT_REASON_SIZE);
}

TEST_F(ScalingTest, ASplitOfTheLastReleaseIsReplayedWithoutItsReason) {
  FormAt(replay::kSplitReasons.version - 1);
  ASSERT_TRUE(FinishSplit(1, 100).ok());
  EXPECT_EQ(metadata_.MapSince(0).splits(0).reason(), v1::SPLIT_REASON_NONE);
}

TEST_F(ScalingTest, TheRecordOfASplitEndsWhenNothingNeedsIt) {
  FormAt(replay::kTrimmedRecords.version);
  const uint64_t before = metadata_.version();
  ASSERT_TRUE(FinishSplit(1, 100).ok());
  v1::AddTable streamed = Orders();
  streamed.mutable_schema()->mutable_stream()->set_view(v1::STREAM_VIEW_KEYS_ONLY);
  CreateActive(streamed);
  ASSERT_TRUE(FinishSplit(2, UINT64_MAX).ok());
  Observations seen;
  for (const auto& [id, node] : metadata_.nodes()) seen[id].complete = true;
  EXPECT_TRUE(FindOldSplits(metadata_, seen, 1).empty());
  v1::Command command;
  for (const uint64_t child : {3, 4, 5, 6}) {
    command.mutable_record_report()->set_partition(child);
    command.mutable_record_report()->set_term(2);
    command.mutable_record_report()->set_leader_node(1);
    ASSERT_TRUE(metadata_.Apply(command).ok());
  }
  EXPECT_EQ(FindOldSplits(metadata_, seen, 1), std::vector<uint64_t>{1});
  EXPECT_TRUE(FindOldSplits(metadata_, seen, 0).empty());
  EXPECT_TRUE(FindOldSplits(metadata_, {}, 1).empty());
  seen[1].replicas[1].set_partition(1);
  EXPECT_TRUE(FindOldSplits(metadata_, seen, 1).empty());
  command.set_forget_split(1);
  ASSERT_TRUE(metadata_.Apply(command).ok());
  EXPECT_EQ(metadata_.splits().size(), 1U);
  EXPECT_TRUE(metadata_.MapSince(before).complete());
}

TEST_F(ScalingTest, ANodeWithoutTheChildrenKeepsTheParentWhileOneHasNoLeader) {
  FormAt(replay::kSplits.version);
  ASSERT_TRUE(FinishSplit(1, 100).ok());
  for (const uint64_t child : {3, 4}) {
    v1::Command command;
    v1::RecordReport& report = *command.mutable_record_report();
    report.set_partition(child);
    report.set_term(2);
    report.set_leader_node(1);
    ASSERT_TRUE(metadata_.Apply(command).ok());
  }
  Observations seen;
  const v1::ReplicaReport& report = seen[1].replicas[1];
  const auto destroys = [&](const PartitionLeaders& leaders) {
    Decision decision;
    std::set<uint64_t> splitting;
    SplitPlanner({}).Decide(metadata_, seen, leaders, {}, {}, decision, splitting);
    return decision.orders[1].destroy_size();
  };
  EXPECT_EQ(destroys({{3, {1, &report}}}), 0);
  EXPECT_EQ(destroys({{3, {1, &report}}, {4, {1, &report}}}), 1);
}

TEST_F(ScalingTest, AnOlderClusterNeitherSplitsNorForgetsNodes) {
  FormAt(replay::kSplits.version - 1);
  EXPECT_EQ(FinishSplit(1, 100).error, v1::ERROR_VERSION);
  EXPECT_EQ(JoinAndRemove(2000), kNodesMax - 1);
}

TEST_F(ScalingTest, RemovedNodesStopCountingAndTheirRecordsAreBounded) {
  FormAt(replay::kSplits.version);
  EXPECT_EQ(JoinAndRemove(3000), 3000U);
  EXPECT_LE(metadata_.nodes().size(), kNodesMax + 1);
  EXPECT_NE(metadata_.FindNode(1), nullptr);
  EXPECT_EQ(Register(1'000'000).id, 3002U);
}

TEST_F(ScalingTest, CapacityFollowsDemandAndAddsUp) {
  FormAt(replay::kSplits.version);
  ASSERT_TRUE(Register(2).ok());
  dynamodb::v1::TableSettings settings;
  settings.set_provisioned(true);
  settings.mutable_throughput()->mutable_provisioned()->set_read(100);
  settings.mutable_throughput()->mutable_provisioned()->set_write(200);
  v1::AddTable orders = Orders();
  orders.set_settings(settings.SerializeAsString());
  CreateActive(orders);
  Observations seen = {{1, {}}, {2, {}}};
  v1::TableDemand& demand = seen[2].demands.emplace_back();
  demand.set_id(table().id());
  demand.mutable_units()->set_writes(5000);
  auto shares = ShareCapacity(metadata_, seen);
  EXPECT_DOUBLE_EQ(shares[1].shares(0).units().writes(), 10);
  EXPECT_DOUBLE_EQ(shares[2].shares(0).units().writes(), 190);
  EXPECT_DOUBLE_EQ(shares[1].shares(0).units().reads(), 50);
}

TEST(WeightsTest, AnExchangeSeparatesHeavyPartitionsAndKeepsTheZoneRule) {
  const std::vector<PlacementNode> nodes = {{1, "a"}, {2, "a"}};
  const Assignment current = {{1}, {1}, {2}, {2}};
  const PartitionWeight large{.bytes = 8ULL << 30};
  const PartitionWeight busy{.load = 9000};
  const std::vector<Move> exchange = {{0, 1, 2}, {2, 2, 1}};
  EXPECT_EQ(ExchangeByWeight(nodes, current, {large, large, {}, {}}, {}), exchange);
  EXPECT_EQ(ExchangeByWeight(nodes, current, {busy, busy, {}, {}}, {}), exchange);
  EXPECT_THAT(ExchangeByWeight(nodes, current, {large, {}, large, {}}, {}), testing::IsEmpty());
  EXPECT_THAT(ExchangeByWeight(nodes, current, {large, {}, {}, {}}, {}), testing::IsEmpty());
  EXPECT_THAT(ExchangeByWeight(nodes, current, {{.bytes = 9}, {.bytes = 9}, {}, {}}, {}),
              testing::IsEmpty());
  const std::vector<PlacementNode> zoned = {{1, "a"}, {2, "b"}, {3, "b"}};
  const Assignment across = {{1, 2}, {1, 2}, {1, 3}, {1, 3}};
  for (const Move& move : ExchangeByWeight(zoned, across, {large, large, {}, {}}, {}))
    EXPECT_NE(move.from, 1U);
}

TEST(WeightsTest, TheBalancerEvensOutBytesAndThenRests) {
  ModelCluster cluster(5, 8, 1);
  ASSERT_TRUE(cluster.JoinAndSettle({"a", "a"}, 200));
  const auto large_on_first = [&cluster] {
    return std::ranges::count_if(cluster.bytes, [&cluster](const auto& each) {
      return cluster.metadata().partitions().at(each.first).wish(0).node() == 1;
    });
  };
  for (const auto& [id, record] : cluster.metadata().partitions()) {
    if (record.wish(0).node() == 1) cluster.bytes[id] = 1ULL << 30;
  }
  ASSERT_EQ(large_on_first(), 4);
  cluster.Run(400);
  EXPECT_EQ(large_on_first(), 2);
  const uint64_t planned = cluster.metadata().move_counts().planned;
  cluster.Run(200);
  EXPECT_EQ(cluster.metadata().move_counts().planned, planned);
}

TEST(WeightsTest, NoReplicaMovesToANodeWithoutRoomAndARepairGoesElsewhere) {
  ModelCluster cluster(5, 4, 3);
  ASSERT_TRUE(cluster.JoinAndSettle({"a", "a", "a"}, 200));
  for (uint64_t partition = 1; partition <= 4; ++partition) cluster.bytes[partition] = 1000;
  cluster.free_bytes[cluster.Join("a")] = 999;
  cluster.Run(50);
  EXPECT_EQ(cluster.metadata().move_counts().planned, 0U);
  cluster.Join("a");
  cluster.SetState(1, v1::NODE_STATE_UP, v1::NODE_STATE_DRAINING);
  cluster.Run(200);
  for (const auto& [id, record] : cluster.metadata().partitions()) {
    for (const v1::Replica& replica : record.wish())
      EXPECT_THAT(replica.node(), testing::AnyOf(2, 3, 5));
  }
}

TEST(WeightsTest, TheRoomForAMoveCountsAllFilesAndTheMovesUnderWay) {
  for (const uint64_t room : {0, 1, 2}) {
    ModelCluster cluster(5, 4, 3);
    ASSERT_TRUE(cluster.JoinAndSettle({"a", "a", "a"}, 200));
    cluster.file_bytes = 1000;
    cluster.free_bytes[cluster.Join("a")] = 1000 * room + 999;
    cluster.Run(2);
    EXPECT_EQ(cluster.metadata().move_counts().planned, room);
  }
}

TEST(WeightsTest, AMoveForBalanceWaitsForThePurgeButARepairDoesNot) {
  ModelCluster cluster(5, 4, 3);
  ASSERT_TRUE(cluster.JoinAndSettle({"a", "a", "a"}, 200));
  cluster.purges = true;
  cluster.Join("a");
  cluster.Run(50);
  EXPECT_EQ(cluster.metadata().move_counts().planned, 0U);
  cluster.SetState(1, v1::NODE_STATE_UP, v1::NODE_STATE_DRAINING);
  cluster.Run(200);
  EXPECT_EQ(cluster.metadata().move_counts().finished, 4U);
}

TEST(WeightsTest, AMoveIsGivenUpWhenItsTargetFillsUp) {
  ModelCluster cluster(5, 4, 3);
  ASSERT_TRUE(cluster.JoinAndSettle({"a", "a", "a"}, 200));
  const uint64_t node = cluster.Join("a");
  cluster.Run(1);
  ASSERT_NE(cluster.Moving(), 0U);
  cluster.free_bytes[node] = 0;
  cluster.Run(50);
  EXPECT_EQ(cluster.Moving(), 0U);
  EXPECT_EQ(cluster.metadata().move_counts().finished, 0U);
}

}  // namespace
}  // namespace ringleader::coordinator
