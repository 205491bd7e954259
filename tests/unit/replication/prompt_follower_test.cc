// Protects the choice of the follower whose appends may wait.
#include "replication/replica/prompt_follower.h"

#include <gtest/gtest.h>

namespace ringleader::replication {
namespace {

class PromptFollowerTest : public testing::Test {
 protected:
  // Offers the next entry to the followers 2 and 3. Returns the one that waits, or 0.
  ReplicaId SendAfterMs(int pause_ms) {
    now_.boot = now_.raw += std::chrono::milliseconds(pause_ms);
    ++last_;
    const bool two_waits = prompt_.MayWait(2, last_, now_);
    const bool three_waits = prompt_.MayWait(3, last_, now_);
    EXPECT_FALSE(two_waits && three_waits);
    return two_waits ? 2 : three_waits ? 3 : 0;
  }

  PromptFollower prompt_{std::chrono::milliseconds(5)};
  Instant now_;
  Index last_ = 0;
};

TEST_F(PromptFollowerTest, TheSecondToAnswerWaitsUntilItOvertakesTheFirst) {
  EXPECT_EQ(SendAfterMs(1), 0U);
  prompt_.Acknowledged(2, last_);
  prompt_.Acknowledged(3, last_);
  EXPECT_EQ(SendAfterMs(1), 3U);
  prompt_.Acknowledged(3, last_);
  EXPECT_EQ(SendAfterMs(1), 2U);
}

TEST_F(PromptFollowerTest, NothingWaitsAfterAPauseOrATickOrWhileAFollowerCatchesUp) {
  SendAfterMs(1);
  prompt_.Acknowledged(2, last_);
  EXPECT_EQ(SendAfterMs(3), 0U);
  prompt_.Tick();
  EXPECT_EQ(SendAfterMs(1), 0U);
  EXPECT_EQ(SendAfterMs(1), 3U);
  EXPECT_FALSE(prompt_.MayWait(3, last_ - 1, now_));
}

}  // namespace
}  // namespace ringleader::replication
