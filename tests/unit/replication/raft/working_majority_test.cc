// Protects that a leader begins no change of the voters that the group could not finish.
#include <gtest/gtest.h>

#include "tests/unit/replication/raft/test_cluster.h"

namespace ringleader::replication {
namespace {

class WorkingMajorityTest : public testing::Test {
 protected:
  WorkingMajorityTest() { cluster_.Bootstrap(3); }

  void Lead() {
    cluster_.core(1).Campaign();
    for (uint32_t tick = 0; tick < 3 * CoreOptions().TimeoutTicks(); ++tick) {
      ASSERT_TRUE(cluster_.Settle());
      cluster_.core(1).Tick();
    }
    ASSERT_TRUE(cluster_.core(1).ready_to_serve());
  }

  void ExpectThatOnlyTheThirdCanLeave() {
    Core& leader = cluster_.core(1);
    const std::vector<Member> all = leader.configuration().voters;
    EXPECT_EQ(leader.ProposeConfiguration({all[0], all[2]}, {all[1]}).status().code(),
              absl::StatusCode::kFailedPrecondition);
    ASSERT_TRUE(leader.ProposeConfiguration({all[0], all[1]}, {all[2]}).ok());
    ASSERT_TRUE(cluster_.Settle());
    EXPECT_FALSE(leader.configuration().joint());
    EXPECT_EQ(leader.commit_index(), leader.last_position().index);
  }

  TestCluster cluster_{CoreOptions(), 1};
};

TEST_F(WorkingMajorityTest, AnEmptyVoterThatAnswersHeartbeatsDoesNotCount) {
  cluster_.Crash(3, 0);
  cluster_.Wipe(3);
  cluster_.Restart(3);
  Lead();
  ExpectThatOnlyTheThirdCanLeave();
}

TEST_F(WorkingMajorityTest, AVoterThatHasStoppedAfterItsAcknowledgementDoesNotCount) {
  Lead();
  cluster_.Crash(3, 0);
  Lead();
  ExpectThatOnlyTheThirdCanLeave();
}

}  // namespace
}  // namespace ringleader::replication
