// Tests that periodic tasks do not pile up.
#include "node/maintenance/task_rounds.h"

#include <gtest/gtest.h>

#include <future>

namespace ringleader {
namespace {

TEST(TaskRoundsTest, AStalledExecutorGetsOneRoundAndHoldsUpNoOther) {
  const auto stalled = SystemThreads().Start("stalled");
  const auto healthy = SystemThreads().Start("healthy");
  const auto drain = [](Executor& executor) {
    for (int batch = 0; batch < 2; ++batch) {
      std::promise<void> done;
      const std::future<void> drained = done.get_future();
      executor.Post([promise = std::move(done)]() mutable { promise.set_value(); });
      drained.wait();
    }
  };
  std::promise<void> resume;
  stalled->Post([resumed = resume.get_future()] { resumed.wait(); });
  TaskRounds rounds;
  int on_stalled = 0;
  int on_healthy = 0;
  for (int round = 0; round < 10; ++round) {
    rounds.Begin();
    for (int task = 0; task < 3; ++task) rounds.Post(*stalled, [&] { ++on_stalled; });
    rounds.Post(*healthy, [&] { ++on_healthy; });
    drain(*healthy);
    if (round == 8) resume.set_value();
    if (round >= 8) drain(*stalled);
  }
  EXPECT_EQ(on_stalled, 6);
  EXPECT_EQ(on_healthy, 10);
}

}  // namespace

}  // namespace ringleader
