// Protects a partition from a leader that must apply a long backlog before it can serve.
#include <gtest/gtest.h>

#include "tests/unit/replication/raft/test_cluster.h"

namespace ringleader::replication {
namespace {

TEST(BacklogTest, APausedFollowerDeclinesTheLeadershipOnlyWhenItIsFarBehind) {
  for (const size_t entries : {10, 5000}) {
    TestCluster cluster(CoreOptions(), 1);
    cluster.Bootstrap(3);
    cluster.core(1).Campaign();
    ASSERT_TRUE(cluster.Settle());
    cluster.core(2).PauseApplying(true);
    const Payload payload = std::make_shared<const std::string>("x");
    // The second proposal carries the commit index of the first.
    for (const size_t count : {entries, size_t{1}}) {
      ASSERT_TRUE(cluster.core(1).Propose(std::vector<Payload>(count, payload)).ok());
      ASSERT_TRUE(cluster.Settle());
    }
    ASSERT_TRUE(cluster.core(1).TransferLeadership(2).ok());
    ASSERT_TRUE(cluster.Settle());
    EXPECT_EQ(cluster.core(2).role() == Role::kLeader, entries == 10);
  }
}

TEST(BacklogTest, AFollowerThatDoesNotApplyStopsItsLogAndCatchesUpLater) {
  CoreOptions options;
  options.backlog_bytes_max = 10'000;
  TestCluster cluster(options, 1);
  cluster.Bootstrap(3);
  cluster.core(1).Campaign();
  ASSERT_TRUE(cluster.Settle());
  cluster.core(2).PauseApplying(true);
  for (int i = 0; i < 50; ++i) {
    ASSERT_TRUE(cluster.core(1).Propose({std::make_shared<const std::string>(1000, 'x')}).ok());
    ASSERT_TRUE(cluster.Settle());
  }
  EXPECT_GT(cluster.core(1).commit_index(), 50U);
  EXPECT_LT(cluster.core(1).progress().at(2).match, 15U);
  cluster.core(2).PauseApplying(false);
  for (int i = 0; i < 50; ++i) {
    cluster.core(1).Tick();
    ASSERT_TRUE(cluster.Settle());
  }
  EXPECT_EQ(cluster.core(2).applied_index(), cluster.core(1).commit_index());
}

}  // namespace
}  // namespace ringleader::replication
