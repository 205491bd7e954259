// Protects the read pool from a backlog of loads for which nobody waits, and from lost wake-ups.
#include "node/storage/reads/read_pool.h"

#include <sched.h>

#include <latch>

#include "gtest/gtest.h"
#include "node/storage/reads/shared_reader.h"
#include "tests/simulation/env/simulation.h"
#include "tests/unit/node/storage/store_fixture.h"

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

using ReadPoolThreadsTest = StoreTest;

// A job that blocks its thread must not hold up the jobs that were submitted with it.
TEST_F(ReadPoolThreadsTest, JobsOfOneBurstWaitForTheDiskTogether) {
  constexpr int kJobs = 8;
  const std::unique_ptr<Store> store = Open();
  const auto reader = std::make_shared<SharedReader>(store->database());
  const auto applier = SystemThreads().Start("apply");
  ReadPool pool({}, 1 << 20, SystemThreads(), SystemClock());
  for (int burst = 0; burst < 3; ++burst) {
    const auto all_reading = std::make_shared<std::latch>(kJobs);
    const auto all_done = std::make_shared<std::latch>(kJobs);
    const auto read = [all_reading](SharedReader&) {
      EXPECT_EQ(sched_getscheduler(0), SCHED_BATCH);
      all_reading->arrive_and_wait();
    };
    for (int job = 0; job < kJobs; ++job)
      pool.Load(reader, {.read_more = read}, *applier, [all_done] { all_done->count_down(); });
    all_done->wait();
  }
}

}  // namespace
}  // namespace ringleader
