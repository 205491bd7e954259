// Protects the detection of a fork whose two histories have the same leader in the same term.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>

#include "tests/unit/replication/raft/test_cluster.h"

namespace ringleader::replication {
namespace {

TEST(ReusedTermTest, AFollowerWithMoreThanItsLeaderLearnsOfTheFork) {
  TestCluster whole({}, 1);
  TestCluster shortened({}, 1);
  for (TestCluster* cluster : {&whole, &shortened}) {
    cluster->Bootstrap(3);
    cluster->core(1).Campaign();
    ASSERT_TRUE(cluster->Settle());
  }
  for (int i = 0; i < 5; ++i) {
    ASSERT_TRUE(whole.core(1).Propose({std::make_shared<const std::string>("lost")}).ok());
    ASSERT_TRUE(whole.Settle());
  }
  ASSERT_TRUE(shortened.core(1).Propose({std::make_shared<const std::string>("other")}).ok());
  shortened.Pump(1);
  const auto append = std::ranges::find(shortened.network(), 2U, &Message::to);
  ASSERT_NE(append, shortened.network().end());
  EXPECT_FALSE(whole.core(2).ProvesFork(*append));
  whole.core(2).Step(*append);
  whole.Pump(2);
  ASSERT_EQ(whole.network().size(), 1U);
  shortened.core(1).Step(whole.network().front());
  shortened.Pump(1);
  EXPECT_TRUE(whole.core(2).ProvesFork(shortened.network().back()));
}

}  // namespace

}  // namespace ringleader::replication
