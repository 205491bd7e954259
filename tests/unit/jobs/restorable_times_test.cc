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

TEST(SuccessorsTest, AHistoryEndsBeforeTheNextTableOfItsName) {
  const auto history = [](uint64_t table, uint64_t formation, int64_t created_s, int64_t until_s) {
    coordinator::v1::Backup backup;
    backup.set_continuous(true);
    backup.set_state(coordinator::v1::Backup::STATE_AVAILABLE);
    backup.set_formation(formation);
    backup.mutable_table()->set_id(table);
    backup.mutable_table()->set_created_ms(created_s * 1000);
    backup.set_time_us((created_s + 1) * kSecond);
    backup.set_latest_us(until_s * kSecond);
    return backup;
  };
  std::vector backups = {history(1, 7, 0, 60), history(2, 7, 20, 70), history(3, 8, 30, 80)};
  EndHistoriesAtSuccessors(backups);
  EXPECT_EQ(backups[0].latest_us(), 20 * kSecond - 1);
  EXPECT_EQ(backups[1].latest_us(), 70 * kSecond) << "the third table is of another cluster";
}

}  // namespace
}  // namespace ringleader::backup
