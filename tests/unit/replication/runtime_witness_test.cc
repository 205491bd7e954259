// Protects acknowledged entries from a log that has lost its end.
#include <gmock/gmock.h>

#include "absl/strings/escaping.h"
#include "tests/unit/replication/loss_fixture.h"

namespace ringleader::replication {
namespace {

// `short_` and `whole_` have acknowledged an entry that `behind_` lacks. All three are down.
class WitnessTest : public LossTest {
 protected:
  void SetUp() override {
    ASSERT_TRUE(AddOne());
    earlier_ = LogFiles(short_);
    world_.Kill(behind_);
    ASSERT_TRUE(AddOne());
    Run(seconds(1));
    world_.Kill(whole_);
    world_.Kill(short_);
    world_.Harm(short_);
  }

  void ExpectNoLoss() {
    world_.Start(short_);
    world_.Kill(short_);  // the verdict must outlast the evidence
    world_.Start(short_);
    world_.Start(behind_);
    Run(seconds(20));
    EXPECT_EQ(world_.LeaderOf(1), 0);
    world_.Start(whole_);
    Run(seconds(20));
    EXPECT_EQ(ValueOn(behind_), 2);
  }

  const NodeId whole_ = world_.LeaderOf(1);
  const NodeId short_ = Follower();
  const NodeId behind_ = Third(whole_, short_);
  Files earlier_;
};

TEST_F(WitnessTest, ALogThatLostItsEndDoesNotVote) {
  RestoreLogFiles(short_, earlier_);
  ExpectNoLoss();
}

TEST_F(WitnessTest, ALogThatLostAllFilesTakesNoFirstVoterAgain) {
  RestoreLogFiles(short_, {});
  ExpectNoLoss();
  EXPECT_TRUE(world_.machine(short_).runtime->log().report().lost_history);
}

TEST(LogWitnessTest, OnlyAnIntactFileOfThisLogProvesAnything) {
  SimulatedFileSystem disk(1);
  LogWitness witness(disk, "witness", 1, 2);
  EXPECT_EQ(*witness.Read(), 0);
  ASSERT_TRUE(witness.Record(3).ok());
  ASSERT_TRUE(witness.Sync().ok());
  disk.Restart();
  EXPECT_EQ(*witness.Read(), 3);
  EXPECT_EQ(absl::BytesToHexString(disk.Content("witness")),
            "52494e4757495431010000000000000002000000000000000300000000000000ea99db64");
  EXPECT_EQ(*LogWitness(disk, "witness", 1, 9).Read(), 0);
  disk.FlipBit("witness", 8 * 25);
  EXPECT_EQ(*witness.Read(), 0);
}

TEST_F(WitnessTest, WithoutTheWitnessTheCorrectReplicaNamesTheForkAndIsKept) {
  RestoreLogFiles(short_, earlier_);
  RemoveWitness(short_);
  world_.Start(short_);
  world_.Start(behind_);
  Run(seconds(20));
  ASSERT_TRUE(AddOne());
  world_.Start(whole_);
  const LogPosition end = LogOf(whole_).promised;
  Run(seconds(20));
  world_.Kill(whole_);
  world_.Start(whole_);
  EXPECT_EQ(world_.machine(whole_).runtime->damaged()[1], ForkedHistory());
  EXPECT_EQ(LogOf(whole_).promised, end);
}

}  // namespace
}  // namespace ringleader::replication
