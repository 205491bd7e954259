// Protects the times of changes from a message of the metadata leader that arrives late.
#include "node/background/checked_time.h"

#include <gtest/gtest.h>

#include "tests/simulation/env/simulation.h"

namespace ringleader {
namespace {

TEST(CheckedTimeTest, ALateMessageDoesNotMakeTheLatestTimeEarly) {
  simulation::Simulation simulation(1);
  simulation::SimulatedClock clock(simulation, 1);
  CheckedTime time(clock);
  time.NoteReport(7);
  const int64_t sent_us = clock.WallMicros();
  simulation.RunFor(std::chrono::seconds(5));
  time.Take(sent_us, /*after_report=*/7);
  EXPECT_EQ(time.LatestMicros(), clock.WallMicros());
  EXPECT_EQ(time.EarliestMicros(), sent_us);
}

}  // namespace
}  // namespace ringleader
