// Protects the shutdown of a process whose network outlives a MapWatcher and its executor.
#include <gtest/gtest.h>

#include "tests/unit/client/router_world.h"

namespace ringleader::client {
namespace {

struct CountingExecutor : Executor {
  void Stop() override {}
  void Post(Task) override { ++posts; }
  TimerId PostAfter(Duration, Task) override { return 0; }
  void Cancel(TimerId) override {}
  bool IsCurrent() const override { return true; }

  int posts = 0;
};

TEST_F(RouterTest, ADestroyedWatcherDoesNotUseItsExecutor) {
  Start();
  CountingExecutor executor;
  auto watcher = std::make_shared<MapWatcher>(router_->live_map(), router_->options().coordinators,
                                              *endpoint_, executor, Random(1));
  watcher->Start();
  simulation_.RunFor(milliseconds(100));
  ASSERT_GT(std::exchange(executor.posts, 0), 0);
  watcher = nullptr;
  simulation_.RunFor(seconds(1));
  EXPECT_EQ(executor.posts, 0);
}

}  // namespace
}  // namespace ringleader::client
