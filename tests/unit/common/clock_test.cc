// The machine's clocks.
#include "common/env/clock.h"

#include <gtest/gtest.h>

#include <thread>
#include <vector>

namespace ringleader {
namespace {

// A holder that believed that less time had passed than has would read from memory what is no
// longer its own.
TEST(ClockTest, AHoldersReadingIsNeverBeforeNowAndAtMostAMillisecondAfterIt) {
  const auto read_often = [] {
    for (int i = 0; i < 200'000; ++i) {
      const Instant before = SystemClock().Now();
      const Instant holder = SystemClock().HolderNow();
      const Instant after = SystemClock().Now();
      ASSERT_GE(holder.raw, before.raw);
      ASSERT_GE(holder.boot, before.boot);
      ASSERT_LE(holder.raw, after.raw + std::chrono::milliseconds(1));
      ASSERT_LE(holder.boot, after.boot);
      if (i % 20'000 == 0)
        std::this_thread::sleep_for(std::chrono::milliseconds(1));  // time passes
    }
  };
  std::vector<std::thread> threads;
  for (int i = 0; i < 3; ++i) threads.emplace_back(read_often);
  for (std::thread& thread : threads) thread.join();
}

// A sleep of 1.7 s may be counted as 0.7.
TEST(ClockTest, AHolderAddsWhatASleepMayHaveTakenMore) {
  const Instant from{.raw = std::chrono::seconds(5), .boot = std::chrono::seconds(9)};
  const auto after = [&](int raw_ms, int boot_ms) {
    return HolderElapsed(from, {.raw = from.raw + std::chrono::milliseconds(raw_ms),
                                .boot = from.boot + std::chrono::milliseconds(boot_ms)}) /
           std::chrono::milliseconds(1);
  };
  EXPECT_EQ(after(300, 1000), 2000);
  EXPECT_EQ(after(300, 310), 310);
  EXPECT_EQ(after(310, 300), 310);
}

}  // namespace
}  // namespace ringleader
