// Protects run-to-completion: turns keep the executors' guarantees, and a blocked turn stops
// nobody.
#include "common/env/turn.h"

#include <gtest/gtest.h>

#include <deque>
#include <future>
#include <thread>
#include <vector>

#include "common/base/mutex.h"
#include "common/env/polling_loop.h"

namespace ringleader {
namespace {

std::unique_ptr<Executor> StartWithPolicy(TurnPolicy policy) {
  auto executor = SystemThreads().Start("test");
  SetTurnPolicy(*executor, policy);
  return executor;
}

bool RunsInTurn(Executor& executor, bool may_block) {
  std::this_thread::sleep_for(std::chrono::milliseconds(1));  // only an idle executor is deferred
  std::promise<std::thread::id> ran;
  std::future<std::thread::id> thread = ran.get_future();
  Turn turn;
  executor.Post([&executor, ran = std::move(ran)]() mutable {
    EXPECT_TRUE(executor.IsCurrent());
    ran.set_value(std::this_thread::get_id());
  });
  turn.Finish(may_block);
  EXPECT_FALSE(executor.IsCurrent());
  return thread.get() == std::this_thread::get_id();
}

TEST(TurnTest, ThePolicyDecidesWhereATaskMayRun) {
  const auto never = StartWithPolicy(TurnPolicy::kNeverBlocks);
  const auto may = StartWithPolicy(TurnPolicy::kMayBlock);
  const auto always = StartWithPolicy(TurnPolicy::kAlwaysBlocks);
  const auto none = StartWithPolicy(TurnPolicy::kNone);
  while (!RunsInTurn(*never, /*may_block=*/false)) continue;
  while (!RunsInTurn(*may, /*may_block=*/true)) continue;
  for (int i = 0; i < 20; ++i) {
    EXPECT_FALSE(RunsInTurn(*may, /*may_block=*/false));
    EXPECT_FALSE(RunsInTurn(*always, /*may_block=*/true));
    EXPECT_FALSE(RunsInTurn(*none, /*may_block=*/true));
  }
}

TEST(TurnTest, TasksAndTimersOfManyTurnsRunOneAtATimeAndInOrder) {
  constexpr int kThreads = 4;
  constexpr int kTasks = 5000;
  std::vector<int> last(kThreads, -1);  // no lock: only tasks touch these
  int remaining = 2 * kThreads * kTasks;
  std::promise<void> done;
  const auto executor = StartWithPolicy(TurnPolicy::kNeverBlocks);
  const auto count = [&] {
    if (--remaining == 0) done.set_value();
  };
  const auto post = [&](int thread) {
    Turn turn;
    for (int i = 0; i < kTasks; ++i) {
      executor->Post([&, thread, i] {
        EXPECT_EQ(std::exchange(last[thread], i), i - 1);
        executor->PostAfter(std::chrono::microseconds(i % 100), count);
        count();
      });
      turn.Finish(/*may_block=*/false);
      if (i % 16 == 0) std::this_thread::yield();
    }
  };
  std::vector<std::jthread> threads;
  threads.reserve(kThreads);
  for (int thread = 0; thread < kThreads; ++thread) threads.emplace_back(post, thread);
  done.get_future().wait();
}

TEST(TurnTest, AnExecutorMayEndWhileATurnHoldsIt) {
  Turn turn;
  std::weak_ptr<int> owned;
  while (turn.is_empty()) {
    const auto executor = StartWithPolicy(TurnPolicy::kNeverBlocks);
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
    const auto value = std::make_shared<int>();
    owned = value;
    executor->Post([value] {});
  }
  EXPECT_TRUE(owned.expired());
  turn.Finish(/*may_block=*/true);
  EXPECT_TRUE(turn.is_empty());
}

// A source of events for a PollingLoop. A null event ends it.
class Events {
 public:
  void Add(Task event) {
    MutexLock lock(mutex_);
    events_.push_back(std::move(event));
    added_.NotifyAll();
  }

  PollingLoop::Polled Poll(bool waits) {
    Task event;
    {
      MutexLock lock(mutex_);
      while (waits && events_.empty()) added_.Wait(lock);
      if (events_.empty()) return PollingLoop::Polled::kIdle;
      event = std::move(events_.front());
      events_.pop_front();
    }
    if (event == nullptr) return PollingLoop::Polled::kEnded;
    event();
    return PollingLoop::Polled::kEvent;
  }

 private:
  Mutex mutex_;
  Condition added_;
  std::deque<Task> events_ ABSL_GUARDED_BY(mutex_);
};

TEST(PollingLoopTest, EventsAreHandledWhileATaskBlocksThePollingThread) {
  Events events;
  const PollingLoop loop([&events](bool waits) { return events.Poll(waits); });
  for (int takeovers = 0; takeovers < 3;) {
    std::promise<bool> blocked;
    std::promise<void> disk;
    const auto applier = StartWithPolicy(TurnPolicy::kMayBlock);
    std::this_thread::sleep_for(takeovers * 2 * PollingLoop::kWatchPeriod);  // the standby parks
    events.Add([&] {
      applier->Post([&, poller = std::this_thread::get_id()] {
        blocked.set_value(std::this_thread::get_id() == poller);
        disk.get_future().wait();
      });
    });
    takeovers += blocked.get_future().get() ? 1 : 0;
    std::promise<void> handled;
    events.Add([&] {
      disk.set_value();
      handled.set_value();
    });
    EXPECT_EQ(handled.get_future().wait_for(std::chrono::minutes(5)), std::future_status::ready);
  }
  events.Add(nullptr);
}

TEST(PollingLoopTest, SeveralLoopsRunTheTasksOfOneExecutorOneAtATime) {
  constexpr int kTasks = 20'000;
  int count = 0;
  std::promise<void> counted;
  const auto applier = StartWithPolicy(TurnPolicy::kMayBlock);
  std::deque<Events> sources(4);
  std::deque<PollingLoop> loops;
  for (Events& source : sources)
    loops.emplace_back([&source](bool waits) { return source.Poll(waits); }, loops.size() + 1);
  for (int i = 0; i < kTasks; ++i) {
    sources[i % sources.size()].Add([&] {
      applier->Post([&] {
        if (++count == kTasks) counted.set_value();
      });
    });
  }
  EXPECT_EQ(counted.get_future().wait_for(std::chrono::minutes(5)), std::future_status::ready);
  for (Events& source : sources) source.Add(nullptr);
}

}  // namespace
}  // namespace ringleader
