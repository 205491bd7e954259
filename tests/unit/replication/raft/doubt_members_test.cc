// Doubt while the members change: majorities of voters who are voters no more decide nothing.
#include <gtest/gtest.h>

#include <algorithm>
#include <initializer_list>
#include <set>
#include <utility>
#include <vector>

#include "tests/unit/replication/raft/test_cluster.h"

namespace ringleader::replication {
namespace {

using Replicas = std::initializer_list<ReplicaId>;

std::vector<Member> MembersOf(Replicas replicas) {
  std::vector<Member> members;
  for (const ReplicaId replica : replicas) members.push_back({replica, 100 + replica});
  return members;
}

// Replica 1 leads `before`, makes its last two voters make way for `joining`, and acknowledges a
// write under the new configuration alone. The write must outlive what the test does then.
class DoubtMembersTest : public testing::Test {
 protected:
  // Old voters learn of the first half of the change at most; nor do `late` learn of more.
  void ChangeAndWrite(uint64_t voters, Replicas joining, Replicas after, Replicas late) {
    cluster_.Bootstrap(voters);
    for (const ReplicaId replica : joining) cluster_.AddEmpty(replica);
    cluster_.core(1).Campaign();
    ASSERT_TRUE(cluster_.Settle());
    const auto voters_before = cluster_.core(1).configuration().voters;
    ASSERT_TRUE(cluster_.core(1).ProposeConfiguration(voters_before, MembersOf(joining)).ok());
    RunTicks(10);
    before_ = cluster_.core(1).last_position().index;

    std::vector<Member> leaving;
    for (const Member& member : voters_before) {
      const bool stays = std::find(after.begin(), after.end(), member.replica) != after.end();
      if (!stays) leaving.push_back(member);
    }
    for (const Member& member : leaving) {
      if (member.replica > voters / 2 + 1) Cut(1, member.replica);  // never hears of it
    }
    ASSERT_TRUE(cluster_.core(1).ProposeConfiguration(MembersOf(after), leaving).ok());
    cluster_.Pump(1);
    for (const Message& append : std::exchange(cluster_.network(), {})) cluster_.Deliver(append);
    for (const ReplicaId replica : cluster_.replicas()) {
      if (replica != 1) cluster_.Pump(replica);
      while (cluster_.Sync(replica)) cluster_.Pump(replica);
    }
    for (const ReplicaId replica : late) {
      if (replica > voters) Cut(1, replica);
    }
    for (const Message& answer : std::exchange(cluster_.network(), {})) cluster_.Deliver(answer);
    for (const ReplicaId replica : late) Cut(1, replica);
    ASSERT_TRUE(cluster_.Settle());
    ASSERT_FALSE(cluster_.core(1).configuration().joint());
    const auto written = cluster_.core(1).Propose({std::make_shared<const std::string>("written")});
    ASSERT_TRUE(written.ok()) << written.status();
    ASSERT_TRUE(cluster_.Settle());
    ASSERT_EQ(cluster_.core(1).commit_index(), written->index);
  }

  // As a replica opens whose state is gone and whose log is whole: it keeps term, vote and promise.
  void LoseState(ReplicaId replica) {
    TestDisk& disk = cluster_.node(replica).disk;
    const LogPosition end = disk.last();
    const HardState hard_state = disk.hard_state;
    disk = TestDisk();
    disk.hard_state = hard_state;
    disk.promised = end;
  }

  void LoseLogBehindState(ReplicaId replica, size_t entries, TestCluster::Loss loss) {
    cluster_.node(replica).disk.applied = before_;
    cluster_.LoseTail(replica, entries, loss);
    ASSERT_EQ(cluster_.node(replica).disk.last().index, before_);
  }

  void Cut(ReplicaId one, ReplicaId other) {
    cluster_.cut_links().insert({one, other});
    cluster_.cut_links().insert({other, one});
  }

  void Isolate(Replicas some) {
    for (const ReplicaId one : some) {
      for (const ReplicaId other : cluster_.replicas()) {
        if (std::find(some.begin(), some.end(), other) == some.end()) Cut(one, other);
      }
    }
  }

  void RunTicks(int ticks) {
    for (int i = 0; i < ticks; ++i) {
      for (const ReplicaId replica : cluster_.replicas()) {
        if (cluster_.up(replica)) cluster_.core(replica).Tick();
      }
      ASSERT_TRUE(cluster_.Settle());
    }
  }

  // Nobody leads without it, and once all can talk again everybody has it.
  void ExpectWrittenIsKept() {
    cluster_.cut_links().clear();
    RunTicks(100);
    EXPECT_TRUE(cluster_.violation().ok()) << cluster_.violation();
    for (const ReplicaId replica : cluster_.replicas()) {
      const auto& log = cluster_.node(replica).disk.entries;
      const bool kept = std::any_of(log.begin(), log.end(), [](const Entry& entry) {
        return entry.payload != nullptr && *entry.payload == "written";
      });
      if (cluster_.core(replica).role() == Role::kLeader) {
        EXPECT_TRUE(kept) << replica << " leads without it";
      }
    }
  }

  TestCluster cluster_{CoreOptions(), 1};
  Index before_ = 0;  // the last one of the old configuration
};

// Voters 1, 2, 3 become 1, 4, 5. What 1 and 4 have is acknowledged; then 1 loses the end of its log
// and 4 can't be reached.
class ThreeVotersTest : public DoubtMembersTest {
 protected:
  void Run(bool is_state_of_2_lost) {
    ChangeAndWrite(3, {4, 5}, {1, 4, 5}, {2, 5});
    cluster_.Crash(1, 0);
    cluster_.Crash(2, 0);
    LoseLogBehindState(1, 3, TestCluster::Loss::kCertain);
    if (is_state_of_2_lost) LoseState(2);
    cluster_.cut_links().clear();
    Isolate({4});
    cluster_.Restart(1);
    cluster_.Restart(2);
    RunTicks(300);
    ExpectWrittenIsKept();
  }
};

TEST_F(ThreeVotersTest, WhoKnowsTheNewMembersStopsTheDecision) { Run(false); }
TEST_F(ThreeVotersTest, WhoLostItsStateMayHaveKnownThem) { Run(true); }

// Of five voters two, a minority, lost the end of their logs, and with it the change.
class FiveVotersTest : public DoubtMembersTest {
 protected:
  void Run(TestCluster::Loss loss_of_2) {
    ChangeAndWrite(5, {6, 7}, {1, 2, 3, 6, 7}, {2, 3});
    cluster_.Crash(1, 0);
    cluster_.Crash(2, 0);
    LoseLogBehindState(1, 3, TestCluster::Loss::kCertain);
    LoseLogBehindState(2, 1, loss_of_2);
    cluster_.cut_links().clear();
    Isolate({6, 7});
    Cut(1, 3);
    cluster_.Restart(1);
    cluster_.Restart(2);
    RunTicks(100);
    cluster_.cut_links().clear();
    Isolate({6, 7});
    RunTicks(100);
    ExpectWrittenIsKept();
  }
};

TEST_F(FiveVotersTest, WhoLostTheChangeMayHaveKnownThem) { Run(TestCluster::Loss::kCertain); }
TEST_F(FiveVotersTest, WhoMayHaveLostTheChangeMayHaveKnownThem) {
  Run(TestCluster::Loss::kDoubtful);
}

}  // namespace
}  // namespace ringleader::replication
