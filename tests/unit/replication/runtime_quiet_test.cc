// Protects what earlier leaders leased: a new leader knows since when none of them can have had a
// round confirmed (replication/raft.md, "What earlier leaders may still rely on"), no later and
// hardly earlier. That it is not too early World watches in every run.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/unit/replication/runtime_fixture.h"

namespace ringleader::replication {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Protects writes of what clients hold from a longer wait than need be after a failover.
class QuietTest : public RuntimeTest {
 protected:
  // How long before `then` the present leader takes it that nothing was confirmed.
  Duration QuietBefore(Duration then) { return then - world_.QuietSince(1); }
};

TEST_F(QuietTest, CountsFromTheDeathOfALeader) {
  const Duration death = simulation_.now();
  world_.Kill(world_.LeaderOf(1));
  Run(seconds(5));
  ASSERT_NE(world_.LeaderOf(1), 0u);
  EXPECT_GT(QuietBefore(death), milliseconds(-50));  // what the clocks differ by in the time since
}

TEST_F(QuietTest, CountsWhileAllProcessesAreDown) {
  const Duration death = simulation_.now();
  for (NodeId node = 1; node <= 3; ++node) world_.Kill(node);
  Run(seconds(3));
  for (NodeId node = 1; node <= 3; ++node) world_.Start(node);
  Run(seconds(5));
  ASSERT_NE(world_.LeaderOf(1), 0u);
  EXPECT_GT(QuietBefore(death), milliseconds(-50) - PromiseRecord::kAhead);
}

// Nothing is known of processes before a machine's start, but that they had ended.
TEST_F(QuietTest, BeginsAnewWhereMachinesDo) {
  for (NodeId node = 1; node <= 3; ++node) world_.CutPower(node);
  Run(seconds(3));
  const Duration start = simulation_.now();
  for (NodeId node = 1; node <= 3; ++node) world_.Start(node);
  Run(seconds(5));
  ASSERT_NE(world_.LeaderOf(1), 0u);
  EXPECT_LE(QuietBefore(start), Duration(0));
}

// A leader that is asked to hand over goes on until it has.
TEST_F(QuietTest, CountsFromATransfer) {
  const NodeId old = world_.LeaderOf(1);
  const Duration asked = simulation_.now();
  const NodeId next = Follower();
  world_.machine(old).runtime->Find(1)->Transfer(world_.machine(next).runtime->Find(1)->id(),
                                                 [](const absl::Status&) {});
  Run(seconds(2));
  ASSERT_EQ(world_.LeaderOf(1), next);
  EXPECT_LT(QuietBefore(asked), 2 * milliseconds(200));  // a heartbeat's period
}

// A group whose members change, so that the next leader's voters are others than those who
// confirmed the last one's rounds. The first leader `a`, with `b`, leads by what they promise; `c`
// and `d` promise nothing for a while.
class QuietMembersTest : public RuntimeTest {
 protected:
  static simulation::WorldOptions FourNodes() {
    simulation::WorldOptions options;
    options.nodes = 4;
    return options;
  }
  QuietMembersTest() : RuntimeTest(FourNodes()) {
    const auto leader = LeaderReplica();
    a_ = world_.LeaderOf(1);
    for (const Member& voter : leader->view().configuration.voters) {
      if (voter.node != a_) rest_.push_back(voter);
    }
    b_ = rest_[0].node;
    c_ = rest_[1].node;
    rest_.push_back({.replica = world_.NewReplicaId(), .node = d_});
    Change(leader->view().configuration.voters, {rest_[2]});
    Run(seconds(3));
  }

  void Withhold(NodeId node) { world_.HangPromiseRecord(node, true); }
  void Change(std::vector<Member> voters, std::vector<Member> learners) {
    LeaderReplica()->ChangeMembers(std::move(voters), std::move(learners),
                                   [](const absl::StatusOr<LogPosition>& begun) {
                                     EXPECT_TRUE(begun.ok()) << begun.status();
                                   });
  }
  // To b, c and d.
  void ReplaceLeader() { Change(rest_, {{.replica = On(a_)->id(), .node = a_}}); }
  std::shared_ptr<Replica> On(NodeId node) { return world_.machine(node).runtime->Find(1); }
  bool IsJoint(NodeId node) { return On(node)->view().configuration.joint(); }
  // By a transfer without a word to whom it has leased anything.
  void MakeLeader(NodeId node) {
    for (int i = 0; i < 3000 && world_.LeaderOf(1) != node; ++i) {
      if (const auto leader = LeaderReplica(); leader != nullptr && i % 100 == 0) {
        leader->Transfer(On(node)->id(), [](const absl::Status&) {});
      }
      Run(milliseconds(5));
    }
    ASSERT_EQ(world_.LeaderOf(1), node);
  }

  NodeId a_ = 0, b_ = 0, c_ = 0;
  const NodeId d_ = 1;  // has no replica at first
  std::vector<Member> rest_;
};

// `c`, which leads next, ends the change with the very answer that confirms its first round; then
// only `c` itself can tell `d` of what `a` had confirmed.
class PassedOnTest : public QuietMembersTest, public ::testing::WithParamInterface<bool> {};

TEST_P(PassedOnTest, ALeaderPassesOnWhatItsVotersTold) {
  Withhold(c_);
  Withhold(d_);
  Run(seconds(3));
  ReplaceLeader();
  Run(milliseconds(100));
  ASSERT_TRUE(IsJoint(c_)) << "nobody has confirmed a round";
  if (GetParam()) world_.Kill(a_);
  MakeLeader(c_);
  ASSERT_TRUE(IsJoint(c_));
  world_.HangPromiseRecord(c_, false);
  while (IsJoint(c_)) ASSERT_TRUE(simulation_.Step());
  world_.Kill(b_);
  MakeLeader(d_);
  EXPECT_EQ(world_.violation(), "");
}

INSTANTIATE_TEST_SUITE_P(LeaderDies, PassedOnTest, testing::Bool());

// A leader whose rounds count for nothing does not hold up a change of members, least of all the
// one that replaces it.
TEST_F(QuietMembersTest, ALeaderThatConfirmsNothingDoesNotHoldUpAChange) {
  Withhold(a_);
  Run(seconds(3));
  ASSERT_EQ(world_.LeaderOf(1), a_);
  // It leads on meanwhile, and leases nothing to others.
  EXPECT_TRUE(On(a_)->LeaseRead().ok());
  EXPECT_FALSE(On(a_)->ConfirmedRound(On(a_)->view().term).has_value());
  EXPECT_GT(world_.machine(a_).runtime->counters().promises_withheld.value(), 0u);
  const Term term = On(a_)->view().term;
  ReplaceLeader();
  Run(seconds(5));
  EXPECT_EQ(On(a_)->view().term, term) << "a short hang is not worth an election";
  EXPECT_TRUE(AddOne());
  Run(seconds(20));
  EXPECT_NE(world_.LeaderOf(1), a_);
  EXPECT_TRUE(AddOne());
  EXPECT_FALSE(LeaderReplica()->view().configuration.joint());
}

}  // namespace
}  // namespace ringleader::replication
