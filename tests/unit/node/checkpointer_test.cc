// Which memtable is written out early, and when none is.
#include "node/maintenance/checkpointer.h"

#include <gtest/gtest.h>

#include <optional>

namespace ringleader {
namespace {

class CheckpointerTest : public testing::Test {
 protected:
  std::optional<replication::GroupId> ChooseAt(int ms, uint64_t table_bytes = 0) {
    const Duration time = std::chrono::milliseconds(ms);
    return checkpointer_.Choose({time, time}, table_bytes);
  }

  Checkpointer checkpointer_{
      {.replay_bytes = 100, .period = std::chrono::seconds(1), .table_bytes = 10}};
};

// Protects that many small memtables count as much as one large one.
TEST_F(CheckpointerTest, TheLargestGoesWhenAllTogetherAreTooMuch) {
  for (const int third : {30, 31}) {
    checkpointer_.Note(1, 30, true);
    checkpointer_.Note(2, 40, true);
    checkpointer_.Note(3, third, true);
    EXPECT_EQ(ChooseAt(1000 * third).value_or(0), third == 30 ? 0u : 2u);
  }
}

// Protects the bound on their syncs.
TEST_F(CheckpointerTest, OneAPeriodAtMost) {
  checkpointer_.Note(1, 500, true);
  EXPECT_EQ(ChooseAt(0), 1u);
  checkpointer_.Note(2, 500, true);
  EXPECT_EQ(ChooseAt(999), std::nullopt);
  EXPECT_EQ(ChooseAt(1000), 2u);
}

// Protects the others from one that would be chosen in vain for ever.
TEST_F(CheckpointerTest, AReplicaThatIsGoneIsForgotten) {
  checkpointer_.Note(1, 500, true);
  EXPECT_EQ(ChooseAt(0), 1u);
  checkpointer_.Note(2, 200, true);
  EXPECT_EQ(ChooseAt(1000), 2u);
}

// Protects the others from one whose compaction takes long.
TEST_F(CheckpointerTest, OneThatCanNotCountsAndIsPassedOver) {
  checkpointer_.Note(1, 500, false);
  checkpointer_.Note(2, 20, true);
  EXPECT_EQ(ChooseAt(0), 2u);
  EXPECT_EQ(checkpointer_.replay_bytes(), 520u);
}

// Protects the disk from the compactions that checkpoints bring, and checkpoints from a busy past.
TEST_F(CheckpointerTest, TablesThatWereWrittenArePaidOffFirst) {
  int ms = 0;
  const auto periods_until_next = [&](uint64_t table_bytes) {
    for (uint64_t periods = 1;; ++periods) {
      checkpointer_.Note(1, 500, true);
      if (ChooseAt(ms += 1000, table_bytes).has_value() || periods == 1000) return periods;
    }
  };
  EXPECT_EQ(periods_until_next(10), 1u);
  EXPECT_EQ(periods_until_next(80), 7u);
  EXPECT_EQ(periods_until_next(1 << 30), Checkpointer::kDebtPeriodsMax);
}

TEST_F(CheckpointerTest, AQuietMemtableIsFlushedBelowTheTarget) {
  for (uint64_t period = 0; period <= Checkpointer::kQuietPeriods; ++period) {
    checkpointer_.Note(1, 5, true);
    checkpointer_.Note(2, 10 + period, true);
    EXPECT_EQ(ChooseAt(static_cast<int>(period) * 1000).value_or(0),
              period == Checkpointer::kQuietPeriods ? 1u : 0u);
  }
}

}  // namespace
}  // namespace ringleader
