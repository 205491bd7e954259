// Protects the two bounds on a gateway's memory: the budget of its calls, and the turns in which it
// receives requests.
#include "common/flow/byte_budget.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <deque>

#include "common/net/read_turns.h"

namespace ringleader::flow {
namespace {

class SteppedClock : public Clock {
 public:
  Instant Now() const override { return {.raw = now, .boot = now}; }
  int64_t WallMicros() const override { return 0; }

  Duration now{0};
};

class ByteBudgetTest : public testing::Test {
 protected:
  static constexpr uint64_t kMiB = 1 << 20;

  ByteBudget::Reader& Unread(const std::string& client, uint64_t bytes) {
    readers_.emplace_back(budget_, client, [this, client] { cut_.push_back(client); }).Set(bytes);
    return readers_.back();
  }

  SteppedClock clock_;
  const std::shared_ptr<ByteBudget> budget_ = std::make_shared<ByteBudget>(80 * kMiB, clock_);
  std::deque<ByteBudget::Reader> readers_;
  std::vector<std::string> cut_;
};

TEST_F(ByteBudgetTest, LastingBytesKeepTheirHalfAndWorkGetsTheRest) {
  ByteBudget::Charge lasting(budget_, ByteBudget::Use::kLasting);
  {
    ByteBudget::Charge work(budget_, ByteBudget::Use::kWork);
    EXPECT_TRUE(work.TryAdd(70 * kMiB));
    EXPECT_TRUE(lasting.TryAdd(40 * kMiB));
    EXPECT_FALSE(lasting.TryAdd(1));
    EXPECT_TRUE(budget_->IsFull());
    EXPECT_FALSE(work.TryAdd(1));
  }
  EXPECT_EQ(budget_->held(), 40 * kMiB);
}

TEST_F(ByteBudgetTest, AHeavyClientWaitsWhileALightOneSends) {
  ByteBudget::Reader& heavy = Unread("heavy", 21 * kMiB);
  EXPECT_FALSE(heavy.MakeRoom());
  EXPECT_TRUE(Unread("light", 1000).MakeRoom());
  heavy.Set(10 * kMiB);
  EXPECT_TRUE(heavy.MakeRoom());
  EXPECT_THAT(cut_, testing::IsEmpty());
}

TEST_F(ByteBudgetTest, OnlyTheStalledStreamsOfTheLargestHolderAreCut) {
  Unread("slow", 2 * kMiB);
  ByteBudget::Reader& reading = Unread("reading", 30 * kMiB);
  for (int i = 0; i < 3; ++i) Unread("stalled", 6 * kMiB);
  clock_.now += ByteBudget::kStallMin + 6 * ByteBudget::kStallPerMiB;
  reading.Set(3 * kMiB);
  EXPECT_TRUE(reading.MakeRoom());
  EXPECT_THAT(cut_, testing::ElementsAre("stalled", "stalled", "stalled"));
  EXPECT_EQ(budget_->held(), 5 * kMiB);
  readers_.clear();
  EXPECT_EQ(budget_->held(), 0U);
}

TEST_F(ByteBudgetTest, AStalledStreamStaysWhileTheOthersHaveRoom) {
  Unread("stalled", 50 * kMiB);
  clock_.now += std::chrono::hours(1);
  EXPECT_TRUE(Unread("light", 0).MakeRoom());
  EXPECT_THAT(cut_, testing::IsEmpty());
}

TEST_F(ByteBudgetTest, ALargeResponseGetsTimeForItsSize) {
  Unread("large", 30 * kMiB);
  ByteBudget::Reader& heavy = Unread("heavy", 0);
  clock_.now += 30 * ByteBudget::kStallPerMiB;
  heavy.Set(2 * kMiB);
  EXPECT_FALSE(heavy.MakeRoom());
  clock_.now += ByteBudget::kStallMin;
  EXPECT_TRUE(heavy.MakeRoom());
  EXPECT_THAT(cut_, testing::ElementsAre("large"));
}

struct WaitingReader : ReadTurns::Reader {
  void Sleep() override { is_asleep = true; }
  void Wake() override { is_asleep = false; }

  bool is_asleep = false;
};

TEST(ReadTurnsTest, OnePeerLeavesTurnsForTheOthers) {
  ReadTurns turns(4);
  std::array<WaitingReader, 4> heavy;
  WaitingReader light;
  for (size_t i = 0; i < heavy.size(); ++i) EXPECT_EQ(turns.Ask(heavy[i], "heavy", {}), i < 2);
  EXPECT_TRUE(turns.Ask(light, "light", {}));
  turns.Leave(heavy[2], {});
  turns.Leave(heavy[0], {});
  EXPECT_FALSE(heavy[3].is_asleep);
  EXPECT_TRUE(turns.Ask(heavy[3], "heavy", {}));
}

TEST(ReadTurnsTest, SlowPeersDelayAnotherBrieflyAndThemselvesUntilTheirTurnsEnd) {
  ReadTurns turns(2);
  std::array<WaitingReader, 4> readers;
  const auto at = [](Duration time) { return Instant{.raw = time, .boot = time}; };
  EXPECT_TRUE(turns.Ask(readers[0], "first", {}));
  EXPECT_TRUE(turns.Ask(readers[1], "second", {}));
  EXPECT_FALSE(turns.Ask(readers[2], "first", {}));
  EXPECT_FALSE(turns.Ask(readers[3], "third", {}));
  EXPECT_TRUE(turns.Ask(readers[3], "third", at(ReadTurns::kSlowTurn)));
  EXPECT_FALSE(turns.Ask(readers[2], "first", at(ReadTurns::kSlowTurn)));
  EXPECT_TRUE(turns.Ask(readers[2], "first", at(ReadTurns::kTurnMax)));
}

}  // namespace
}  // namespace ringleader::flow
