// Protects the rules of waiting that the gateways and the nodes share, with a clock of its own.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <vector>

#include "common/async/backoff.h"
#include "common/env/random.h"
#include "common/flow/standing_queue.h"
#include "common/flow/window.h"

namespace ringleader::flow {
namespace {

using std::chrono::milliseconds;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::Pair;

Instant AtMs(int64_t time_ms) {
  return {.raw = milliseconds(time_ms), .boot = milliseconds(time_ms)};
}

constexpr QueueRule kRule{
    .burst_max = milliseconds(500), .wait_max = milliseconds(100), .kept_min = 2};

std::map<int, Refusal> ShedAt(StandingQueue<int>& queue, int64_t time_ms) {
  std::map<int, Refusal> refused;
  queue.Shed(AtMs(time_ms), [&](int request, Refusal cause) { refused.emplace(request, cause); });
  return refused;
}

TEST(DeadlineTest, CountsTheTimeOfASuspendedMachine) {
  const Deadline deadline(AtMs(100), milliseconds(50));
  EXPECT_EQ(deadline.Left(AtMs(120)), milliseconds(30));
  EXPECT_TRUE(deadline.HasPassed({.raw = milliseconds(101), .boot = milliseconds(150)}));
  EXPECT_FALSE(Deadline().HasPassed(AtMs(int64_t{1} << 40)));
}

TEST(StandingQueueTest, ABurstOnlyWaitsAndAnOverloadLosesItsOldest) {
  StandingQueue<int> queue(kRule);
  for (int request = 0; request < 4; ++request) queue.Push(request, AtMs(0));
  EXPECT_THAT(ShedAt(queue, 500), IsEmpty());
  EXPECT_FALSE(queue.IsFull(AtMs(500)));
  EXPECT_THAT(ShedAt(queue, 501),
              ElementsAre(Pair(0, Refusal::kExcess), Pair(1, Refusal::kExcess)));
  EXPECT_TRUE(queue.IsFull(AtMs(501)));
  EXPECT_EQ(queue.PopNext(AtMs(501)), 2);
  EXPECT_EQ(queue.PopNext(AtMs(501)), 3);
  queue.Push(4, AtMs(502));
  EXPECT_FALSE(queue.IsStanding(AtMs(1000)));
}

TEST(StandingQueueTest, PatientRequestsWaitUntilTheirDeadline) {
  StandingQueue<int> queue(kRule);
  for (int request = 0; request < 3; ++request)
    queue.Push(request, AtMs(0), {AtMs(0), milliseconds(2000 + request)}, /*is_patient=*/true);
  EXPECT_THAT(ShedAt(queue, 1999), IsEmpty());
  EXPECT_THAT(ShedAt(queue, 2000), ElementsAre(Pair(0, Refusal::kDeadlinePassed)));
}

TEST(StandingQueueTest, TheNewestGoesFirstWhileCallersGiveUp) {
  StandingQueue<int> queue({});
  const auto has_left = std::make_shared<std::atomic<bool>>(true);
  queue.Push(0, AtMs(0), {AtMs(0), Duration::max(), has_left});
  for (int request = 1; request < 4; ++request) queue.Push(request, AtMs(0));
  EXPECT_THAT(ShedAt(queue, 1000), ElementsAre(Pair(0, Refusal::kCallerLeft)));
  EXPECT_EQ(queue.PopNext(AtMs(1400)), 3);
  EXPECT_EQ(queue.PopNext(AtMs(1500)), 1);
}

TEST(StandingQueueTest, RandomStepsKeepTheInvariants) {
  Random random(1);
  StandingQueue<int> queue(kRule);
  std::map<int, int64_t> waiting;  // with the time of each arrival
  int64_t occupied_ms = 0;
  int refusals = 0;
  for (int step = 0; step < 50'000; ++step) {
    const int64_t now_ms = int64_t{5} * step;
    if (random.Chance(step / 1000 % 2 == 0 ? 0.7 : 0.3)) {
      if (waiting.empty()) occupied_ms = now_ms;
      waiting[step] = now_ms;
      queue.Push(step, AtMs(now_ms));
    } else if (!queue.empty()) {
      ASSERT_EQ(queue.PopNext(AtMs(now_ms)), waiting.extract(waiting.begin()).key());
    }
    for (const auto& [request, cause] : ShedAt(queue, now_ms)) {
      ASSERT_EQ(request, waiting.begin()->first);
      ASSERT_TRUE(waiting.size() > 2 && now_ms - occupied_ms > 500 &&
                  now_ms - waiting.at(request) > 100);
      waiting.erase(request);
      ++refusals;
    }
    ASSERT_EQ(queue.size(), waiting.size());
  }
  EXPECT_GT(refusals, 1000);
}

class WindowTest : public testing::Test {
 protected:
  static constexpr uint64_t kBytesMax = 64 << 20;
  static constexpr uint64_t kRequestBytes = 10'000;

  // In each period, 1,000 requests end, and further ones wait.
  void RunPeriods(int periods, int slow_percent) {
    for (; periods > 0; --periods) {
      for (int request = 0; request < 1000; ++request) {
        while (window_.HasRoom()) window_.Take(kRequestBytes);
        window_.Return(kRequestBytes, milliseconds(request < 10 * slow_percent ? 500 : 1));
      }
      now_ms_ += 100;
      ASSERT_TRUE(window_.Adapt(AtMs(now_ms_), /*is_awaited=*/true).has_value());
      ASSERT_LE(window_.bytes(), kBytesMax);
    }
  }

  int64_t now_ms_ = 0;
  Window window_{kBytesMax, AtMs(0)};
};

TEST_F(WindowTest, GrowsToItsBoundAndShrinksOnlyIfMostRequestsKeepQueueing) {
  RunPeriods(10, 40);
  EXPECT_EQ(window_.bytes(), kBytesMax);
  RunPeriods(1, 100);
  EXPECT_EQ(window_.bytes(), kBytesMax);
  RunPeriods(1, 100);
  EXPECT_LT(window_.bytes(), 1000 * kRequestBytes);
  EXPECT_GT(window_.bytes(), 100 * kRequestBytes);
}

TEST_F(WindowTest, TwoRequestsOfAnySizeHaveRoom) {
  window_.Take(2 * kBytesMax);
  EXPECT_TRUE(window_.HasRoom());
  window_.Take(2 * kBytesMax);
  EXPECT_FALSE(window_.HasRoom());
  EXPECT_DEATH(window_.Return(5 * kBytesMax, std::nullopt), "running_bytes_");
}

TEST(BackoffAfterTest, AgreesWithTheSuccessivePauses) {
  async::Backoff backoff(milliseconds(10), milliseconds(150));
  EXPECT_EQ(backoff.After(0), Duration(0));
  for (int failures = 1; failures < 70; ++failures)
    EXPECT_EQ(backoff.After(failures), backoff.Next());
  EXPECT_EQ(backoff.pause(), milliseconds(150));
}

}  // namespace
}  // namespace ringleader::flow
