// Protects writes from a leader whose heartbeats arrive while its appends do not.
#include <gtest/gtest.h>

#include "tests/unit/replication/raft/test_cluster.h"

namespace ringleader::replication {
namespace {

class ReceiptsTest : public ::testing::Test {
 protected:
  ReceiptsTest() {
    cluster_.Bootstrap(3);
    cluster_.core(1).Campaign();
    EXPECT_TRUE(cluster_.Settle());
    EXPECT_TRUE(cluster_.core(1).Propose({std::make_shared<const std::string>("large")}).ok());
  }

  // Delivers the messages that `is_lost` spares. Only the replicas in `syncing` finish writes.
  void Run(int ticks, const std::function<bool(const Message&)>& is_lost,
           const std::set<ReplicaId>& syncing = {1, 2, 3}) {
    for (int step = 0; step < 4 * ticks; ++step) {
      for (const ReplicaId replica : cluster_.replicas()) {
        if (step % 4 == 0) cluster_.core(replica).Tick();
        cluster_.Pump(replica);
        while (syncing.contains(replica) && cluster_.Sync(replica)) cluster_.Pump(replica);
        while (cluster_.ApplyOne(replica)) cluster_.Pump(replica);
      }
      for (Message& message : std::exchange(cluster_.network(), {})) {
        if (!is_lost(message)) cluster_.Deliver(std::move(message));
      }
    }
    EXPECT_TRUE(cluster_.violation().ok()) << cluster_.violation();
  }

  static bool IsAppendOfFirst(const Message& message) {
    return message.from == 1 && !message.entries.empty();
  }

  TestCluster cluster_{{.election_ticks = 5, .patience_ticks = 5, .heartbeat_ticks = 1}, 1};
};

TEST_F(ReceiptsTest, AnotherReplicaTakesOverAndCommits) {
  const Index before = cluster_.commit_max();
  Run(80, IsAppendOfFirst);
  EXPECT_NE(cluster_.core(1).role(), Role::kLeader);
  EXPECT_GT(cluster_.commit_max(), before);
}

TEST_F(ReceiptsTest, SlowDisksOfTheFollowersCauseNoElection) {
  Run(200, [](const Message&) { return false; }, {1});
  EXPECT_EQ(cluster_.core(1).role(), Role::kLeader);
}

TEST_F(ReceiptsTest, FollowersOfAnOlderReleaseCountAsReceiving) {
  Run(200, [](const Message& message) {
    return IsAppendOfFirst(message) || message.kind == MessageKind::kReceiptQuery;
  });
  EXPECT_EQ(cluster_.core(1).role(), Role::kLeader);
}

TEST_F(ReceiptsTest, OneStarvedFollowerKnowsThatItIsStale) {
  Run(200, [](const Message& message) { return IsAppendOfFirst(message) && message.to == 3; });
  EXPECT_EQ(cluster_.core(1).role(), Role::kLeader);
  EXPECT_TRUE(cluster_.core(2).IsInTouch());
  EXPECT_FALSE(cluster_.core(3).IsInTouch());
}

}  // namespace
}  // namespace ringleader::replication
