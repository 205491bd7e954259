// Protects the rates of background work, and their fair sharing whatever the order of asking is.
#include "node/background/scheduler.h"

#include <gtest/gtest.h>

#include <vector>

#include "tests/simulation/env/simulation.h"

namespace ringleader {
namespace {

class BackgroundSchedulerTest : public testing::Test {
 protected:
  static constexpr double kRate = 100'000;

  // In each round of 100 ms, partition i asks for a step of `steps[i]`, always in the same order.
  // Returns the units that each has got.
  std::vector<double> RunRounds(int rounds, const std::vector<uint64_t>& steps) {
    std::vector<double> got(steps.size());
    for (; rounds > 0; --rounds) {
      simulation_.RunFor(std::chrono::milliseconds(100));
      scheduler_.Adapt(/*yields=*/false, /*moves_snapshots=*/false);
      for (size_t i = 0; i < steps.size(); ++i) {
        if (steps[i] == 0 || !scheduler_.Admit(Budget::kTrimming, {i, 0})) continue;
        scheduler_.Charge(Budget::kTrimming, {i, 0}, steps[i]);
        got[i] += static_cast<double>(steps[i]);
      }
    }
    return got;
  }

  simulation::Simulation simulation_{1};
  simulation::SimulatedClock clock_{simulation_, 1.0};
  BackgroundScheduler scheduler_{clock_, static_cast<uint64_t>(kRate)};
};

TEST_F(BackgroundSchedulerTest, PartitionsThatEachWantEverythingGetEqualPartsOfTheWholeRate) {
  for (const double got : RunRounds(800, std::vector<uint64_t>(8, 12'000)))
    EXPECT_NEAR(got, 10 * kRate, 0.3 * kRate);
}

TEST_F(BackgroundSchedulerTest, LargerStepsGetNoLargerPart) {
  for (const double got : RunRounds(900, {24'000, 6'000, 12'000}))
    EXPECT_NEAR(got, 30 * kRate, 3 * kRate);
}

TEST_F(BackgroundSchedulerTest, ASmallJobPassesTheLargeOnesThatWait) {
  std::vector<uint64_t> steps(64, 12'000);
  RunRounds(200, steps);
  steps.push_back(100);
  EXPECT_GT(RunRounds(3, steps).back(), 0);
}

TEST_F(BackgroundSchedulerTest, ANewcomerDoesNotMakeUpForItsIdleTime) {
  RunRounds(600, {12'000, 12'000, 0});
  for (const double got : RunRounds(60, {12'000, 12'000, 12'000}))
    EXPECT_NEAR(got, 2 * kRate, 0.4 * kRate);
}

TEST_F(BackgroundSchedulerTest, PartitionsThatStopAskingLoseTheirPlaces) {
  RunRounds(3, std::vector<uint64_t>(20, 12'000));
  EXPECT_GT(RunRounds(100, {12'000}).front(), 9 * kRate);
}

TEST_F(BackgroundSchedulerTest, OnlyReadingAndPurgingYieldToSnapshots) {
  for (int i = 0; i < 10; ++i) scheduler_.Adapt(/*yields=*/false, /*moves_snapshots=*/true);
  EXPECT_EQ(scheduler_.Scaled(Budget::kReading, 64), 16U);
  EXPECT_EQ(scheduler_.Scaled(Budget::kPurging, 64), 4U);
  for (const Budget budget : {Budget::kBackfill, Budget::kTrimming, Budget::kExpiry})
    EXPECT_EQ(scheduler_.Scaled(budget, 64), 64U);
}

}  // namespace
}  // namespace ringleader
