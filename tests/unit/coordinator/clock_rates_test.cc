// Protects leases: clocks beyond the drift bound raise an alarm, and a slow network does not.
#include "coordinator/health/clock_rates.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace ringleader::coordinator {
namespace {

struct ScaledClock : Clock {
  ScaledClock(const Duration& true_time, double own_rate) : time(true_time), rate(own_rate) {}
  Instant Now() const override {
    const auto now = std::chrono::duration_cast<Duration>(time * rate);
    return {now, now};
  }
  int64_t WallMicros() const override { return 0; }

  const Duration& time;
  double rate;
};

// Two nodes report for 40 rounds, and each message takes `growth` longer than in the round before.
ClockRates::Spread SpreadOf(double first_rate, double second_rate, Duration growth) {
  Duration time = std::chrono::hours(1);
  const ScaledClock own(time, 1), first(time, first_rate), second(time, second_rate);
  ClockRates rates(own);
  std::map<std::string, ClockEchoes> nodes = {{"node 1", ClockEchoes(first)},
                                              {"node 2", ClockEchoes(second)}};
  for (int round = 0; round < 40; ++round) {
    for (auto& [name, node] : nodes) {
      node.TakeProbe(rates.Probe());
      time += std::chrono::milliseconds(500);
      const v1::ClockEcho echo = node.Echo();
      time += std::chrono::milliseconds(1) + round * growth;
      rates.Record(name, echo, 0.01);
    }
  }
  return rates.Measure();
}

TEST(ClockRatesTest, TwoNodesMayDifferAlthoughEachIsCloseToTheLeader) {
  const ClockRates::Spread spread = SpreadOf(1.007, 0.993, Duration(0));
  EXPECT_TRUE(spread.is_excessive());
  EXPECT_THAT(spread.Alarm(),
              testing::HasSubstr("node 1 runs at least 1.4% faster than that of node 2"));
}

TEST(ClockRatesTest, GrowingDelaysRaiseNoAlarm) {
  EXPECT_FALSE(SpreadOf(1.004, 0.996, std::chrono::milliseconds(100)).is_excessive());
}

}  // namespace

}  // namespace ringleader::coordinator
