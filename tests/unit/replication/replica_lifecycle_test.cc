// Protects the transitions of a replica's lifecycle, and the decisions that depend on its history.
#include "replication/runtime/replica_lifecycle.h"

#include <gtest/gtest.h>

#include <array>

namespace ringleader::replication {
namespace {

class ReplicaLifecycleTest : public testing::Test {
 protected:
  using State = ReplicaLifecycle::State;
  static constexpr std::array kChanges = {State::kCreating, State::kClosing, State::kRecovering,
                                          State::kDestroying};

  void Walk(std::initializer_list<State> states) {
    for (const State state : states) life_.MoveTo(state);
  }
  static Instant At(int seconds) {
    return {.raw = std::chrono::seconds(seconds), .boot = std::chrono::seconds(seconds)};
  }

  const absl::Status damage_ = absl::DataLossError("a bad block");
  RuntimeOptions options_;
  ReplicaLifecycle life_{options_};
};

// The rows and the columns are in the order of the enum, and follow the diagram in raft.md.
TEST_F(ReplicaLifecycleTest, AllowsExactlyTheTransitionsOfTheDiagram) {
  const std::array<std::string, 9> allowed = {"...xx....",   // absent
                                              "...x.x.xx",   // open
                                              "...x.x.xx",   // closed
                                              "x.x.x.x..",   // creating
                                              ".xx...x..",   // opening
                                              "..x.x.x..",   // closing
                                              "....x...x",   // waiting
                                              "..x.x.x..",   // recovering
                                              "x.x......"};  // destroying
  for (size_t from = 0; from < allowed.size(); ++from) {
    std::string row;
    for (size_t to = 0; to < allowed.size(); ++to)
      row += ReplicaLifecycle::Allows(static_cast<State>(from), static_cast<State>(to)) ? 'x' : '.';
    EXPECT_EQ(row, allowed[from]) << "from state " << from;
  }
}

TEST_F(ReplicaLifecycleTest, OpeningBehindATombstoneEndsTheProcess) {
  Walk({State::kOpening, State::kOpen, State::kDestroying});
  EXPECT_DEATH(life_.MoveTo(State::kOpening), "cannot move");
}

TEST_F(ReplicaLifecycleTest, NoChangeBeginsDuringAnother) {
  for (const State state :
       {State::kCreating, State::kOpening, State::kOpen, State::kClosing, State::kWaiting,
        State::kOpening, State::kClosed, State::kRecovering, State::kWaiting, State::kDestroying}) {
    if (life_.state() == State::kOpen || life_.state() == State::kClosed) {
      ASSERT_TRUE(life_.Begin(state));
    } else {
      life_.MoveTo(state);
    }
    if (state == State::kOpen || state == State::kClosed) continue;
    for (const State change : kChanges) EXPECT_FALSE(life_.Begin(change, damage_));
    EXPECT_EQ(life_.state(), state);
    EXPECT_TRUE(life_.damage().ok());
  }
}

TEST_F(ReplicaLifecycleTest, OnlyAWaitingReplicaKeepsAnOrderToDestroyIt) {
  int answered = 0;
  Replica::Done first = [&](const absl::Status&) { answered = 1; };
  Replica::Done second = [&](const absl::Status&) { answered = 2; };
  Walk({State::kOpening});
  EXPECT_FALSE(life_.DeferDestruction(first));
  life_.MoveTo(State::kWaiting, damage_);
  EXPECT_TRUE(life_.Resume() == nullptr);
  EXPECT_EQ(life_.state(), State::kOpening);
  EXPECT_EQ(life_.damage(), damage_);
  life_.MoveTo(State::kWaiting);
  EXPECT_TRUE(life_.DeferDestruction(first));
  EXPECT_FALSE(life_.DeferDestruction(second));
  life_.Resume()(absl::OkStatus());
  EXPECT_EQ(answered, 1);
  EXPECT_EQ(life_.state(), State::kDestroying);
  EXPECT_TRUE(life_.damage().ok());
}

TEST_F(ReplicaLifecycleTest, OnlyRepeatedDamageOfAReplaceableStateSetsItAside) {
  EXPECT_FALSE(life_.NoteFailure(damage_, At(0)));
  EXPECT_FALSE(life_.NoteFailure(absl::ResourceExhaustedError("full"), At(1)));
  EXPECT_TRUE(life_.NoteFailure(damage_, At(2)));
  EXPECT_FALSE(life_.NoteFailure(damage_, At(63)));
  life_.was_only_voter = true;
  EXPECT_FALSE(life_.NoteFailure(damage_, At(64)));
  life_.was_only_voter = false;
  life_.NoteNeeded(At(64));
  EXPECT_FALSE(life_.NoteFailure(damage_, At(65)));
}

TEST_F(ReplicaLifecycleTest, TakesItsStateBackAfterDoublingWaitsWithoutASource) {
  std::vector<int> times;
  for (int second = 0; second <= 180; ++second) {
    if (life_.ShouldTakeBack(/*is_rebuilding=*/true, /*has_source=*/second <= 100, At(second)))
      times.push_back(second);
  }
  EXPECT_EQ(times, (std::vector<int>{110, 130, 170}));
}

}  // namespace
}  // namespace ringleader::replication
