// A group that grows from one replica: the only voter's log says less of its peers than they know.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "replication/raft/configuration.h"
#include "tests/unit/replication/loss_fixture.h"

namespace ringleader::replication {
namespace {

class GrowthTest : public LossTest {
 protected:
  static WorldOptions One() {
    WorldOptions options;
    options.replicas = 1;
    return options;
  }
  GrowthTest() : LossTest(One()) {}

  void SetUp() override {
    node_ = world_.LeaderOf(1);
    ASSERT_NE(node_, 0u);
    self_ = LeaderReplica()->view().configuration.voters;
    for (NodeId other = 1; other <= 3; ++other) {
      if (other != node_) others_.push_back({world_.NewReplicaId(), other});
    }
    all_ = self_;
    all_.insert(all_.end(), others_.begin(), others_.end());
    ASSERT_TRUE(AddOne());
  }

  void FlushFirst() {
    LeaderReplica()->FlushAndCompact();
    Run(seconds(2));
  }

  void Grow() {
    ChangeMembers(self_, others_);
    ChangeMembers(all_, {});
    ASSERT_EQ(LeaderReplica()->view().configuration.voters.size(), 3u);
    ASSERT_TRUE(AddOne());
  }

  // Power fails while the last write is on its way to the disk.
  void TearLastWrite() {
    Run(seconds(1));
    ProposeLarge();
    const SimulatedFileSystem& disk = *world_.machine(node_).disk;
    const auto is_written = [&] {
      for (const std::string& path : disk.Files()) {
        const bool is_log = absl::StrContains(path, "/log/");
        if (is_log && absl::StrContains(disk.Content(path), std::string(8192, 'x'))) return true;
      }
      return false;
    };
    while (!is_written()) ASSERT_TRUE(simulation_.Step());
    world_.Kill(node_);
    DamageLarge(node_);
    RemoveWitness(node_);
    world_.Start(node_);
    ASSERT_EQ(LogOf(node_).damage.size(), 1u);
    ASSERT_EQ(LogOf(node_).damage[0].kind, DamageKind::kInDoubt);
  }

  void ExpectOpen(int64_t value) {
    Run(seconds(240));
    ASSERT_NE(world_.machine(node_).runtime->Find(1), nullptr)
        << "not open after 4 minutes: " << world_.machine(node_).runtime->damaged().at(1);
    EXPECT_EQ(ValueOn(node_), value);
    EXPECT_EQ(world_.violation(), "");
  }

  NodeId node_ = 0;
  std::vector<Member> self_, others_, all_;
};

TEST_F(GrowthTest, DoubtEndsWhenTheLearnersHaveAnswered) {
  ChangeMembers(self_, others_);
  ASSERT_TRUE(AddOne());
  TearLastWrite();
  Run(seconds(60));
  EXPECT_EQ(world_.LeaderOf(1), node_);
}

// No message has reached it yet: its node has no replica that could answer.
TEST_F(GrowthTest, ALearnerThatWasNeverMadeAnswers) {
  const NodeId away = others_.back().node;
  world_.Kill(away);
  ChangeMembers(self_, others_);
  ASSERT_TRUE(AddOne());
  TearLastWrite();
  world_.Start(away);
  Run(seconds(60));
  EXPECT_EQ(world_.LeaderOf(1), node_);
}

// What it has is the only copy that counts: reads that fail for a moment don't make it give that
// up.
TEST_F(GrowthTest, TheOnlyVoterOutlivesFailedReads) {
  ChangeMembers(self_, others_);
  FlushAll();
  ASSERT_TRUE(AddOne());
  FailToFlush(node_);
  world_.machine(node_).disk->InjectError(SimulatedFileSystem::Operation::kRead, "/log/", 0, 4,
                                          absl::DataLossError("read: Input/output error"));
  Run(seconds(60));
  EXPECT_EQ(world_.LeaderOf(1), node_);
  EXPECT_EQ(ValueOn(node_), 2);
}

// Its log ends before it had peers. Cut off, it raises no term, and unseats nobody when it returns.
TEST_F(GrowthTest, WhoForgotItsPeersDisturbsNobody) {
  FlushFirst();
  ProposeLarge();
  Run(seconds(1));
  Grow();
  world_.Kill(node_);
  DamageLarge(node_);
  Run(seconds(10));
  ASSERT_NE(LeaderReplica(), nullptr);
  const Term term = LeaderReplica()->view().term;
  for (const Member& other : others_) {
    world_.network().Cut(node_, other.node);
    world_.network().Cut(other.node, node_);
  }
  world_.Start(node_);
  ASSERT_NE(world_.machine(node_).runtime->Find(1), nullptr);
  Run(seconds(60));
  world_.network().MendLinks();
  Run(seconds(20));
  ASSERT_NE(LeaderReplica(), nullptr);
  EXPECT_EQ(LeaderReplica()->view().term, term) << "the leader was unseated";
}

// Its state is from before it had peers, and so is an entry that only they can read now.
TEST_F(GrowthTest, WhatIsOlderThanThePeersCantBeRead) {
  FlushFirst();
  ProposeLarge();
  Run(seconds(1));
  Grow();
  FailToFlush(node_);
  DamageLarge(node_);
  ExpectOpen(2);
}

// The entry that can't be read is the one that added them.
TEST_F(GrowthTest, WhatAddedThePeersCantBeRead) {
  FlushFirst();
  const std::string added =
      EncodeConfiguration(BeginChange(LeaderReplica()->view().configuration, self_, others_));
  Grow();
  FailToFlush(node_);
  Damage(node_, added, /*block=*/0);
  ExpectOpen(2);
}

}  // namespace
}  // namespace ringleader::replication
