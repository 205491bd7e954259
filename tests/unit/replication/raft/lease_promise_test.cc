// Protects leases from a voter that promises less than the others: a round protects for as long as
// the shortest promise of the quorum that confirmed it.
#include <gtest/gtest.h>

#include <map>

#include "tests/unit/replication/raft/test_cluster.h"

namespace ringleader::replication {
namespace {

class LeasePromiseTest : public ::testing::Test {
 protected:
  LeasePromiseTest() {
    cluster_.Bootstrap(5);
    cluster_.core(1).Campaign();
    EXPECT_TRUE(cluster_.Settle());
    EXPECT_TRUE(core().ready_to_serve());
  }

  uint64_t StartRound() {
    for (;;) {
      core().Tick();
      const Effects effects = core().TakeEffects();
      if (!effects.heartbeats.empty()) return effects.heartbeats.back().round;
    }
  }
  void Answer(ReplicaId from, uint64_t round, uint64_t promised_us) {
    core().Step({.kind = MessageKind::kHeartbeatAnswer,
                 .group = kTestGroup,
                 .from = from,
                 .to = 1,
                 .term = core().term(),
                 .round = round,
                 .promised_us = promised_us});
  }
  // 0: the round is not confirmed by what was answered last.
  uint64_t Promised() {
    const Effects effects = core().TakeEffects();
    return effects.confirmed_round.has_value() ? effects.confirmed_round->promised_us : 0;
  }

  TestCluster cluster_{CoreOptions(), 1};
  Core& core() { return cluster_.core(1); }
};

TEST_F(LeasePromiseTest, TheShortestOfAQuorumCounts) {
  const uint64_t round = StartRound();
  Answer(2, round, 900);
  EXPECT_EQ(Promised(), 0u);
  Answer(3, round, 100);
  EXPECT_EQ(Promised(), 100u);
}

// Of more answers than a quorum's, as those of an earlier round that come with this one's.
TEST_F(LeasePromiseTest, WhoPromisedForAnEarlierRoundDoesNotCountForThisOne) {
  const uint64_t earlier = StartRound();
  Answer(2, earlier, 900);
  Answer(3, earlier, 800);
  EXPECT_EQ(Promised(), 800u);
  const uint64_t round = StartRound();
  Answer(4, round, 100);
  EXPECT_EQ(Promised(), 0u);
  Answer(5, round, 200);
  EXPECT_EQ(Promised(), 100u);
}

// A restarted voter's answer is the process's that gives it.
TEST_F(LeasePromiseTest, AVotersLatestAnswerCounts) {
  const uint64_t earlier = StartRound();
  Answer(2, earlier, 900);
  const uint64_t round = StartRound();
  Answer(2, round, 100);
  Answer(2, earlier, 900);
  Answer(3, round, 900);
  EXPECT_EQ(Promised(), 100u);
}

// Protects what earlier leaders leased to clients: the next one counts from the last round that any
// of a quorum may have confirmed to them, and who said nothing may have done so just now.
TEST_F(LeasePromiseTest, ANewLeaderKnowsForHowLongAQuorumWasQuiet) {
  const auto elect = [this](const std::map<ReplicaId, uint64_t>& quiet_us) {
    for (int i = 0; i < 100 && core().role() == Role::kLeader; ++i) core().Tick();
    EXPECT_EQ(core().role(), Role::kFollower);  // as nobody answers
    core().TakeEffects();
    core().Campaign();
    const auto answer = [this](ReplicaId from, MessageKind kind, Term term, uint64_t us) {
      core().Step(
          {.kind = kind, .group = kTestGroup, .from = from, .to = 1, .term = term, .quiet_us = us});
    };
    for (const ReplicaId voter : {2, 3}) {
      answer(voter, MessageKind::kPreVoteAnswer, core().term() + 1, 0);
    }
    EXPECT_EQ(core().role(), Role::kCandidate);
    core().Persisted(core().TakeEffects().persist_batch);
    for (const auto& [voter, us] : quiet_us) {
      answer(voter, MessageKind::kQuiet, core().term(), us);
    }
    for (const ReplicaId voter : {2, 3}) {
      answer(voter, MessageKind::kVoteAnswer, core().term(), 0);
    }
    EXPECT_EQ(core().role(), Role::kLeader);
    return core().voters_quiet_us();
  };
  EXPECT_EQ(elect({{2, 900}, {3, 100}}), 100u);
  EXPECT_EQ(elect({{2, 900}}), 0u);
  EXPECT_EQ(elect({{2, 900}, {3, 100}, {4, 800}}), 800u);
}

}  // namespace
}  // namespace ringleader::replication
