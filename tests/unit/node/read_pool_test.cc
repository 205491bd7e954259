// Protects the read pool from a backlog of loads for which nobody waits.
#include "node/storage/reads/read_pool.h"

#include "gtest/gtest.h"
#include "tests/simulation/env/simulation.h"

namespace ringleader {
namespace {

TEST(ReadPoolTest, ALateLoadEndsWithoutReading) {
  simulation::Simulation time(1);
  simulation::SimulatedThreads threads(time, Duration(0));
  const simulation::SimulatedClock clock(time, 1.0);
  const auto applier = threads.Start("apply");
  ReadPool pool({}, 1 << 20, threads, clock);
  bool is_done = false;
  threads.Hang("read");
  pool.Load(nullptr, {.keys = {"key"}, .read_more = [](SharedReader&) { ADD_FAILURE(); }}, *applier,
            [&is_done] { is_done = true; });
  time.RunFor(2 * kParkedTimeMax);
  EXPECT_FALSE(is_done);
  threads.Hang("");
  time.RunFor(kParkedTimeMax);
  EXPECT_TRUE(is_done);
}

}  // namespace
}  // namespace ringleader
