// A node must see the room that it really has, in a container and on a shared host.
#include "common/process/processor_meter.h"

#include <gtest/gtest.h>

#include <future>
#include <thread>

#include "common/env/executor.h"

namespace ringleader {
namespace {

TEST(ProcessorMeterTest, IdleCoresOfALargeHostCountAgainstThePlannedOnes) {
  EXPECT_EQ(ProcessorMeter::SharesOf({.idle = 19, .own = 2}, 8, std::nullopt).idle, 1);
  EXPECT_EQ(ProcessorMeter::SharesOf({.idle = 2, .own = 2}, 8, std::nullopt).idle, 0.25);
}

TEST(ProcessorMeterTest, OnlyAQuotaEndsBeforeTheHostsCores) {
  EXPECT_EQ(ProcessorMeter::SharesOf({.idle = 7, .own = 0.9}, 1, std::nullopt).idle, 1);
  EXPECT_NEAR(ProcessorMeter::SharesOf({.idle = 7, .own = 0.9}, 1, 1).idle, 0.1, 1e-9);
}

TEST(ProcessorMeterTest, WaitsForTheDiskAreAPartOfTheIdleShare) {
  const ProcessorShares shares =
      ProcessorMeter::SharesOf({.idle = 2, .disk_wait = 1.5, .own = 1}, 4, std::nullopt);
  EXPECT_EQ(shares.idle, 0.5);
  EXPECT_EQ(shares.disk_wait, 0.375);
}

TEST(ProcessorMeterTest, AnExecutorIsNotBusyWhileItsThreadDoesNotRun) {
  const std::unique_ptr<Executor> executor = SystemThreads().Start("sleeper");
  for (int task = 0; task < 5; ++task) {
    std::promise<void> done;
    executor->Post([&done] {
      std::this_thread::sleep_for(std::chrono::milliseconds(50));
      done.set_value();
    });
    done.get_future().wait();
  }
  executor->Stop();
  EXPECT_GT(executor->BusyTime(), Duration(0));
  EXPECT_LT(executor->BusyTime(), std::chrono::milliseconds(125));
}

}  // namespace
}  // namespace ringleader
