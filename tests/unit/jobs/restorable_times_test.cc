#include "jobs/backup/restorable_times.h"

#include <gtest/gtest.h>

namespace ringleader::backup {
namespace {

constexpr int64_t kSecond = 1'000'000;
constexpr int64_t kHour = 3600 * kSecond;
constexpr int64_t kNow = 1'700'000'000 * kSecond;

// A slow pass, during which all clocks agree.
constexpr PassClocks kAgreeing{.leader_before_us = kNow,
                               .leader_after_us = kNow + 10 * kSecond,
                               .elapsed_us = 10 * kSecond,
                               .moment_us = kNow + 9 * kSecond,
                               .slowest_node_us = kNow};

TEST(PassClocksTest, ASlowPassIsExact) { EXPECT_FALSE(ClocksDisagree(kAgreeing)); }

TEST(PassClocksTest, ANodeThatIsAheadOrBehindDisagrees) {
  PassClocks ahead = kAgreeing;
  ahead.moment_us += kHour;
  EXPECT_TRUE(ClocksDisagree(ahead));
  PassClocks behind = kAgreeing;
  behind.slowest_node_us -= kHour;
  EXPECT_TRUE(ClocksDisagree(behind));
}

TEST(PassClocksTest, AJumpOfTheLeaderDuringThePassDoesNotHideANodeThatIsAhead) {
  PassClocks clocks = kAgreeing;
  clocks.moment_us += kHour;
  clocks.leader_after_us += 2 * kHour;
  EXPECT_TRUE(ClocksDisagree(clocks));
}

}  // namespace
}  // namespace ringleader::backup
