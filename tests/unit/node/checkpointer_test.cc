// Which memtable is written out early, and when none is.
#include "node/checkpointer.h"

#include <gtest/gtest.h>

#include <optional>

namespace ringleader {
namespace {

class CheckpointerTest : public testing::Test {
 protected:
  std::optional<replication::GroupId> ChooseAt(int milliseconds) {
    const Duration time = std::chrono::milliseconds(milliseconds);
    return checkpointer_.Choose({time, time});
  }

  Checkpointer checkpointer_{{.replay_bytes = 100, .period = std::chrono::seconds(1)}};
};

// Protects that many small memtables count as much as one large one.
TEST_F(CheckpointerTest, TheLargestGoesWhenAllTogetherAreTooMuch) {
  for (const int third : {30, 31}) {
    checkpointer_.Note(1, 30);
    checkpointer_.Note(2, 40);
    checkpointer_.Note(3, third);
    EXPECT_EQ(ChooseAt(1000 * third).value_or(0), third == 30 ? 0u : 2u);
  }
}

// Protects the bound on what checkpoints cost.
TEST_F(CheckpointerTest, OneAPeriodAtMost) {
  checkpointer_.Note(1, 500);
  EXPECT_EQ(ChooseAt(0), 1u);
  checkpointer_.Note(2, 500);
  EXPECT_EQ(ChooseAt(999), std::nullopt);
  EXPECT_EQ(ChooseAt(1000), 2u);
}

// Protects the others from one that would be chosen in vain for ever.
TEST_F(CheckpointerTest, AReplicaThatIsGoneIsForgotten) {
  checkpointer_.Note(1, 500);
  EXPECT_EQ(ChooseAt(0), 1u);
  checkpointer_.Note(2, 200);
  EXPECT_EQ(ChooseAt(1000), 2u);
}

}  // namespace
}  // namespace ringleader
