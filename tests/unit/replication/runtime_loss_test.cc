// Protects what a node promises when its disk lost something: part of its log, its state, or both.
#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "replication/raft/configuration.h"
#include "replication/runtime/runtime.h"
#include "tests/unit/replication/loss_fixture.h"

namespace ringleader::replication {
namespace {

// Entries are read back from the log to be applied.
class UnreadableTest : public LossTest {
 protected:
  UnreadableTest() : LossTest(NoCache()) {}

  static WorldOptions NoCache() {
    WorldOptions options;
    options.runtime.replica.core.entry_cache_bytes_max = 1;
    options.runtime.replica.core.unapplied_bytes_max = 1;
    return options;
  }

  bool IsInLog(NodeId node) {
    SimulatedFileSystem& disk = *world_.machine(node).disk;
    for (const std::string& path : disk.Files()) {
      if (absl::StrContains(path, "/log/") && absl::StrContains(disk.Content(path), kLarge))
        return true;
    }
    return false;
  }

  // An entry goes bad on this node between its writing and its application.
  void LoseBeforeApplication(NodeId node) {
    ProposeLarge();
    while (!IsInLog(node)) ASSERT_TRUE(simulation_.Step());
    const Index applied = world_.machine(node).runtime->Find(1)->view().applied;
    DamageLarge(node);
    Run(milliseconds(500));
    ASSERT_EQ(world_.machine(node).runtime->Find(1), nullptr) << "nothing was lost";
    Run(seconds(15));
    EXPECT_GT(world_.machine(node).runtime->Find(1)->view().applied, applied);
    ASSERT_TRUE(AddOne());
    Run(seconds(3));
    EXPECT_EQ(ValueOn(node), 1);
    EXPECT_TRUE(LogOf(node).damage.empty());
    EXPECT_EQ(world_.violation(), "");
  }

  const std::string kLarge = std::string(8192, 'x');
};

// It would apply nothing any more, count as a voter that is well, and serve nothing once it leads.
TEST_F(UnreadableTest, AFollowerThatCantReadWhatItHasToApplyIsRepaired) {
  LoseBeforeApplication(Follower());
}

// It would lead and serve nothing, though another voter has what it can't read.
TEST_F(UnreadableTest, ALeaderThatCantReadWhatItHasToApplyIsRepaired) {
  const NodeId old = world_.LeaderOf(1), heir = Follower();
  const NodeId third = 6 - old - heir;
  world_.network().Cut(old, third, LaneMethod(Lane::kAppend));
  ProposeLarge();
  while (!IsInLog(heir) || !IsInLog(old)) ASSERT_TRUE(simulation_.Step());
  Run(milliseconds(100));
  world_.Kill(old);
  world_.network().MendLinks();
  world_.Kill(heir);
  world_.Start(heir);
  DamageLarge(heir);
  const auto replica = world_.machine(heir).runtime->Find(1);
  const Duration until = simulation_.now() + seconds(10);
  while (replica->view().role != Role::kLeader && simulation_.now() < until) {
    ASSERT_TRUE(simulation_.Step());
  }
  ASSERT_EQ(replica->view().role, Role::kLeader);
  Run(milliseconds(500));
  ASSERT_FALSE(replica->view().failure.ok()) << "nothing was lost";
  world_.Start(old);
  Run(seconds(20));
  ASSERT_TRUE(AddOne());
  Run(seconds(3));
  for (NodeId node = 1; node <= 3; ++node) EXPECT_EQ(ValueOn(node), 1) << node;
  EXPECT_TRUE(LogOf(heir).damage.empty());
  EXPECT_EQ(world_.violation(), "");
}

// An empty directory is the state of a new group only. A log that started over behind what was
// applied looks new otherwise, and the empty state would be served as if it were at that index.
TEST_F(LossTest, StateLostBehindALogThatStartedOverIsLostAndNotEmpty) {
  ASSERT_TRUE(AddOne());
  ProposeLarge();
  Run(seconds(1));
  ASSERT_TRUE(AddOne());
  const NodeId node = Follower();
  Run(seconds(2));
  ASSERT_TRUE(world_.machine(node).machines.at(1)->Flush().ok());
  const Index flushed = world_.machine(node).machines.at(1)->applied().last.index;
  world_.Kill(node);
  DamageLarge(node);
  world_.Start(node);
  ASSERT_EQ(LogOf(node).compacted.index, flushed) << "the log did not start over";
  ASSERT_FALSE(world_.machine(node).runtime->Find(1)->view().rebuilding);
  world_.Kill(node);
  RemoveState(node);
  world_.Start(node);
  EXPECT_TRUE(world_.machine(node).runtime->Find(1)->view().rebuilding);
  Run(seconds(10));
  EXPECT_EQ(ValueOn(node), 2);
  EXPECT_EQ(world_.violation(), "");
}

// A call that fails once while a replica is opened does not cost it its state: it may be the last
// that the group has.
TEST_F(LossTest, OneFailedCallAtTheOpeningIsNoLoss) {
  ASSERT_TRUE(AddOne());
  const NodeId node = Follower();
  FlushAll();
  world_.Kill(node);
  SimulatedFileSystem& disk = *world_.machine(node).disk;
  const auto failing = SimulatedFileSystem::Operation::kRead;
  disk.InjectError(failing, "/groups/", 0, 1, absl::DataLossError("read: Input/output error"));
  world_.Start(node);
  EXPECT_FALSE(world_.machine(node).runtime->Find(1)->view().rebuilding);
  world_.Kill(node);
  disk.InjectError(failing, "/groups/", 0, 2, absl::DataLossError("read: Input/output error"));
  world_.Start(node);
  EXPECT_TRUE(world_.machine(node).runtime->Find(1)->view().rebuilding);
}

// State that was given up after two failures may be the last that has what was acknowledged.
TEST_F(LossTest, DistrustedStateIsTakenBackWhereNobodyElseCanLead) {
  ASSERT_TRUE(AddOne());
  FlushAll();
  const NodeId leader = world_.LeaderOf(1);
  const NodeId node = Follower();
  const NodeId behind = Third(leader, node);
  ASSERT_TRUE(AddOne());
  FailToFlush(node);
  Run(seconds(4));
  world_.Kill(behind);
  ASSERT_TRUE(AddOne());
  ASSERT_TRUE(AddOne());
  FailToFlush(node);
  ASSERT_EQ(world_.LeaderOf(1), leader);
  world_.Kill(leader);  // for good
  Run(seconds(2));
  ASSERT_TRUE(world_.machine(node).runtime->Find(1)->view().rebuilding);
  world_.Start(behind);
  Run(seconds(5));
  ASSERT_EQ(world_.LeaderOf(1), 0u);
  Run(seconds(12));
  EXPECT_EQ(world_.LeaderOf(1), node);
  Run(seconds(2));
  EXPECT_EQ(ValueOn(behind), 4);
  // It fails once more: now it is left alone for twice as long.
  ASSERT_TRUE(AddOne());
  world_.Kill(behind);
  FailToFlush(node);
  Run(seconds(16));
  EXPECT_TRUE(world_.machine(node).runtime->Find(1)->view().rebuilding);
  Run(seconds(8));
  EXPECT_FALSE(world_.machine(node).runtime->Find(1)->view().rebuilding);
  EXPECT_EQ(world_.violation(), "");
}

// Nor beside a leader who can't commit without it, and so has nothing new enough to send: its log
// has what the distrusted state was made of, but it does not know that this was committed.
class LeaderWithoutQuorumTest : public LossTest {
 protected:
  void SetUp() override {
    const NodeId leader = world_.LeaderOf(1);
    node_ = Follower();
    behind_ = Third(leader, node_);
    ASSERT_TRUE(AddOne());
    FailToFlush(node_);
    Run(seconds(4));
    // The entry reaches both logs; that it is committed, only one follower.
    const Index last = LeaderReplica()->view().last + 1;
    world_.network().Block(node_, leader);
    world_.network().Block(behind_, leader);
    ProposeLarge();
    while (LogOf(behind_).intact_last < last || LogOf(node_).intact_last < last) {
      ASSERT_TRUE(simulation_.Step());
    }
    world_.network().UnblockAll();
    world_.network().Block(leader, behind_);
    world_.network().Block(behind_, leader);
    Run(milliseconds(500));
    ASSERT_EQ(world_.machine(node_).runtime->Find(1)->view().applied, last);
    world_.machine(node_).runtime->Find(1)->FlushAndCompact();
    Run(milliseconds(500));
    ASSERT_EQ(LogOf(node_).compacted.index, last);
    ASSERT_LT(world_.machine(behind_).runtime->Find(1)->view().commit, last);
    FailToFlush(node_);
    world_.Kill(leader);  // for good
    Run(seconds(8));
    ASSERT_TRUE(world_.machine(node_).runtime->Find(1)->view().rebuilding);
    const ReplicaView view = world_.machine(behind_).runtime->Find(1)->view();
    ASSERT_EQ(view.role, Role::kLeader);
    ASSERT_LT(view.commit, last);
  }

  // Until the replica is open with its state again; false: not within 20 s.
  bool AwaitTakenBack() {
    for (int step = 0; step < 200; ++step) {
      Run(milliseconds(100));
      const auto replica = world_.machine(node_).runtime->Find(1);
      if (replica != nullptr && !replica->view().rebuilding) return true;
    }
    return false;
  }

  NodeId node_ = 0;    // has distrusted its state
  NodeId behind_ = 0;  // leads, and has applied less
};

// Pauses between the refused snapshots would have grown to 8 s by then, with the group down.
TEST_F(LeaderWithoutQuorumTest, ItServesSoonAfterDistrustedStateIsTakenBack) {
  ASSERT_TRUE(AwaitTakenBack());
  Run(milliseconds(1500));
  EXPECT_TRUE(AddOne());
  EXPECT_EQ(world_.violation(), "");
}

// The group would be down for as long as all of a state takes that nobody needs.
TEST_F(LeaderWithoutQuorumTest, WhoHasTakenItsStateBackDoesNotWaitForAnOlderOne) {
  ASSERT_TRUE(AwaitTakenBack());
  Run(seconds(12));
  ASSERT_TRUE(AddOne());
  EXPECT_EQ(world_.machine(node_).runtime->counters().snapshot_bytes_received.value(), 0u);
}

// A group may stand still for good: its leader does not capture and send its state each second
// then.
TEST_F(LeaderWithoutQuorumTest, OffersThatLeadNowhereBecomeRare) {
  const ReplicaId id = LogOf(node_).creation.replica;
  const std::string aside = absl::StrCat("/data/groups/1.", id, "/", Replica::kDistrusted);
  ASSERT_TRUE(RemoveRecursively(*world_.machine(node_).disk, aside).ok());
  Run(seconds(60));
  const ReplicationCounters& leader = world_.machine(behind_).runtime->counters();
  const uint64_t before = leader.snapshots_not_sent.value();
  Run(seconds(100));
  EXPECT_GE(leader.snapshots_not_sent.value() - before, 5u);
  EXPECT_LE(leader.snapshots_not_sent.value() - before, 11u);
}

// Its state was flushed last when its replica was the only voter; the log says that there are three
// now. What goes bad in the log while the replica is closed, the peers have.
TEST_F(LossTest, WhoWasAloneWhenItFlushedHasPeersNow) {
  ASSERT_TRUE(AddOne());
  const NodeId node = world_.LeaderOf(1);
  const std::vector<Member> all = LeaderReplica()->view().configuration.voters;
  std::vector<Member> self, others;
  for (const Member& member : all) (member.node == node ? self : others).push_back(member);
  ChangeMembers(self, others);
  FlushAll();
  ChangeMembers(all, {});
  ASSERT_EQ(LeaderReplica()->view().configuration.voters.size(), 3u);
  ProposeLarge();
  ASSERT_TRUE(AddOne());
  FailToFlush(node);
  DamageLarge(node);
  Run(seconds(240));
  ASSERT_NE(world_.machine(node).runtime->Find(1), nullptr)
      << "not open after 4 minutes: " << world_.machine(node).runtime->damaged().at(1);
  EXPECT_EQ(ValueOn(node), 2);
  EXPECT_EQ(world_.violation(), "");
}

// The same, and what went bad is the very entry that made the others voters.
TEST_F(LossTest, WhatMadeOthersVotersCantBeRead) {
  ASSERT_TRUE(AddOne());
  const NodeId node = world_.LeaderOf(1);
  const Configuration before = LeaderReplica()->view().configuration;
  std::vector<Member> self, others;
  for (const Member& member : before.voters) {
    (member.node == node ? self : others).push_back(member);
  }
  ChangeMembers(self, others);
  FlushAll();
  const std::string joint =
      EncodeConfiguration(BeginChange(LeaderReplica()->view().configuration, before.voters, {}));
  ChangeMembers(before.voters, {});
  ASSERT_EQ(LeaderReplica()->view().configuration.voters.size(), 3u);
  ASSERT_TRUE(AddOne());
  FailToFlush(node);
  Damage(node, joint, /*block=*/0);
  Run(seconds(240));
  ASSERT_NE(world_.machine(node).runtime->Find(1), nullptr)
      << "not open after 4 minutes: " << world_.machine(node).runtime->damaged().at(1);
  EXPECT_EQ(ValueOn(node), 2);
  EXPECT_EQ(world_.violation(), "");
}

// Whoever leads a quorum without it fills it when he gets to it.
class BusyTest : public LossTest {
 protected:
  static WorldOptions Busy() {
    WorldOptions options;
    options.runtime.snapshots.transfers_max = 0;
    return options;
  }
  BusyTest() : LossTest(Busy()) {}
};

TEST_F(BusyTest, WhoWaitsForALeadersSnapshotIsLeftInPeace) {
  ASSERT_TRUE(AddOne());
  FlushAll();
  const NodeId node = Follower();
  world_.Kill(node);
  RemoveState(node);
  world_.Start(node);
  const auto replica = world_.machine(node).runtime->Find(1);
  Run(seconds(60));
  EXPECT_EQ(world_.machine(node).runtime->Find(1), replica) << "it was opened again";
  EXPECT_TRUE(replica->view().rebuilding);
}

// Or it would take the place of newer state one day.
TEST_F(LossTest, WhatWasSetAsideGoesOnceThereIsState) {
  ASSERT_TRUE(AddOne());
  FlushAll();
  const NodeId node = Follower();
  const ReplicaId replica = world_.machine(node).runtime->Find(1)->id();
  world_.Kill(node);
  SimulatedFileSystem& disk = *world_.machine(node).disk;
  const std::string old = absl::StrCat("/data/groups/1.", replica, "/distrusted");
  ASSERT_TRUE(disk.CreateDirectory(old).ok());
  world_.Start(node);
  ASSERT_FALSE(world_.machine(node).runtime->Find(1)->view().rebuilding);
  EXPECT_FALSE(*disk.Exists(old));
}

// The log has forgotten what it acknowledged, perhaps a vote as well, and only the state shows it.
// A replica that went on with either would help to elect who lacks it.
TEST_F(LossTest, StateAheadOfItsLogMakesTheLogSuspect) {
  ASSERT_TRUE(AddOne());
  const NodeId node = Follower();
  world_.Kill(node);
  const auto before = LogFiles(node);
  world_.Start(node);
  ASSERT_TRUE(AddOne());
  FlushAll();
  world_.Kill(node);
  world_.Harm(node);
  RemoveWitness(node);
  RestoreLogFiles(node, before);
  world_.Start(node);
  Run(seconds(10));
  EXPECT_EQ(world_.machine(node).runtime->Find(1), nullptr);
  EXPECT_TRUE(LogOf(node).suspect);
  EXPECT_EQ(world_.machine(node).runtime->damaged().count(1), 1u);
  ASSERT_TRUE(AddOne());
  std::optional<absl::Status> destroyed;  // as it can't vote any more
  world_.machine(node).runtime->DestroyUnfitReplica(
      1, LogOf(node).creation.replica, [&](const absl::Status& status) { destroyed = status; });
  Run(seconds(1));
  EXPECT_TRUE(destroyed.has_value() && destroyed->ok());
  EXPECT_EQ(world_.violation(), "");
}

// The same where the log that lost its end is no shorter: it shows entries again that another
// leader's replaced. Found by the raft world (seed 7613646).
TEST_F(LossTest, StateOfANewerTermThanItsLogMakesTheLogSuspect) {
  ASSERT_TRUE(AddOne());
  const NodeId node = world_.LeaderOf(1);
  for (const NodeId other : {1, 2, 3}) {
    if (other == node) continue;
    world_.network().Cut(node, other);
    world_.network().Cut(other, node);
  }
  for (int i = 0; i < 5; ++i) ProposeLarge();  // nobody else gets them
  Run(milliseconds(200));
  world_.Kill(node);
  const auto before = LogFiles(node);
  Run(seconds(5));
  world_.network().MendLinks();
  world_.Start(node);
  Run(seconds(2));
  FlushAll();
  const Index applied = world_.machine(node).runtime->Find(1)->view().applied;
  world_.Kill(node);
  world_.Harm(node);
  RemoveWitness(node);
  RestoreLogFiles(node, before);
  world_.Start(node);
  Run(seconds(1));
  EXPECT_GE(LogOf(node).promised.index, applied);
  EXPECT_TRUE(LogOf(node).suspect);
  ASSERT_TRUE(AddOne());
  EXPECT_EQ(world_.violation(), "");
}

// What goes bad of the log while its replica is closed speaks against the log alone. The state
// would be distrusted otherwise, as it is the second error in a row.
TEST_F(LossTest, ATailThatCantBeReadAtTheOpeningIsNoLossOfState) {
  ASSERT_TRUE(AddOne());
  const NodeId node = Follower();
  FlushAll();
  ProposeLarge();
  ASSERT_TRUE(AddOne());
  FailToFlush(node);
  DamageLarge(node);
  const Duration until = simulation_.now() + seconds(5);
  while (world_.machine(node).runtime->Find(1) == nullptr) {
    ASSERT_LT(simulation_.now(), until);
    ASSERT_TRUE(simulation_.Step());
  }
  EXPECT_FALSE(world_.machine(node).runtime->Find(1)->view().rebuilding);
  EXPECT_FALSE(LogOf(node).damage.empty()) << "nothing was damaged";
  Run(seconds(5));
  EXPECT_TRUE(LogOf(node).damage.empty());
  EXPECT_EQ(ValueOn(node), 2);
  EXPECT_EQ(world_.violation(), "");
}

// Nor do calls that fail again and again and find no damage: the replica is opened when they don't.
TEST_F(LossTest, FailedCallsThatFindNoDamageAreNoLoss) {
  ASSERT_TRUE(AddOne());
  const NodeId node = Follower();
  FlushAll();
  world_.Kill(node);
  world_.machine(node).disk->InjectError(SimulatedFileSystem::Operation::kRead, "/groups/", 0, 4,
                                         absl::InternalError("open: Permission denied"));
  world_.Start(node);
  EXPECT_EQ(world_.machine(node).runtime->Find(1), nullptr);
  EXPECT_EQ(world_.machine(node).runtime->damaged().count(1), 1u);
  Run(seconds(6));
  ASSERT_NE(world_.machine(node).runtime->Find(1), nullptr);
  EXPECT_FALSE(world_.machine(node).runtime->Find(1)->view().rebuilding);
  EXPECT_EQ(ValueOn(node), 1);
}

// Rule 11: a replica that lost its state is filled by a snapshot, perhaps from before what it has
// acknowledged. How far it acknowledged stays on its disk, or a crash then makes it forget.
TEST_F(LossTest, ASnapshotFromBeforeThePromiseKeepsThePromise) {
  ASSERT_TRUE(AddOne());
  const NodeId leader = world_.LeaderOf(1);
  const NodeId node = Follower();
  FlushAll();  // or the log would bring the state back by itself
  const Index committed = LeaderReplica()->view().commit;
  // The leader's entry reaches this follower's disk, and nobody hears of it.
  for (const auto& [other, machine] : world_.machines()) {
    if (other != leader && other != node) world_.Kill(other);
  }
  world_.network().Block(node, leader);
  ProposeLarge();
  while (LogOf(node).promised.index <= committed) ASSERT_TRUE(simulation_.Step());
  const LogPosition promised = LogOf(node).promised;
  world_.Kill(node);
  RemoveState(node);
  world_.Start(node);
  ASSERT_TRUE(world_.machine(node).runtime->Find(1)->view().rebuilding);
  world_.network().UnblockAll();
  while (!LogOf(node).snapshot.has_value() || LogOf(node).snapshot->generation == 0) {
    ASSERT_TRUE(simulation_.Step());
    ASSERT_GE(LogOf(node).promised, promised);
  }
  ASSERT_LT(LogOf(node).snapshot->last, promised) << "the snapshot has it all";
  ASSERT_GE(LogOf(node).promised, promised);
  world_.CutPower(node);
  world_.Start(node);
  EXPECT_GE(LogOf(node).promised, promised);
  Run(seconds(10));
  EXPECT_TRUE(AddOne());
  EXPECT_EQ(world_.violation(), "");
}

}  // namespace
}  // namespace ringleader::replication
