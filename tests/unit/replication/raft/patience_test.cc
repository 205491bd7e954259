// Protects failover: a closed connection shortens the election timeout, but never the promise.
#include <gtest/gtest.h>

#include "tests/unit/replication/raft/test_cluster.h"

namespace ringleader::replication {
namespace {

class PatienceTest : public ::testing::Test {
 protected:
  PatienceTest() {
    cluster_.Bootstrap(3);
    cluster_.core(1).Campaign();
    EXPECT_TRUE(cluster_.Settle());
  }

  // Returns the number of ticks without a leader after which the replica stands for election.
  int TicksUntilItStands(ReplicaId replica) {
    int ticks = 0;
    for (; cluster_.core(replica).role() == Role::kFollower; ++ticks) cluster_.core(replica).Tick();
    return ticks;
  }

  TestCluster cluster_{{.election_ticks = 5, .patience_ticks = 5, .heartbeat_ticks = 1}, 1};
};

TEST_F(PatienceTest, AnUnresponsiveLeaderGetsTheWholeTimeout) {
  cluster_.core(2).ReportUnreachable(3);
  EXPECT_GT(TicksUntilItStands(2), 10);
}

TEST_F(PatienceTest, FollowersOfAnUnreachableLeaderStandInTurnWhenTheirPromisesEnd) {
  cluster_.core(2).ReportUnreachable(1);
  cluster_.core(3).ReportUnreachable(1);
  EXPECT_EQ((std::set{TicksUntilItStands(2), TicksUntilItStands(3)}), (std::set{6, 7}));
}

TEST_F(PatienceTest, ALeaderThatIsHeardAgainGetsTheWholeTimeout) {
  cluster_.core(2).ReportUnreachable(1);
  cluster_.core(1).Tick();
  ASSERT_TRUE(cluster_.Settle());
  EXPECT_GT(TicksUntilItStands(2), 10);
}

}  // namespace
}  // namespace ringleader::replication
