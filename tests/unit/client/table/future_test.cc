// Protects Future: each result arrives once, whether it is ready before or after it is awaited.
#include "ringleader/future.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <stdexcept>

#include "common/env/executor.h"

namespace ringleader {
namespace {

Future<int> SumOf(int count, std::function<Future<int>()> next) {
  int sum = 0;
  for (int i = 0; i < count; ++i) {
    Future<int> term = next();
    sum += co_await term;
  }
  co_return sum;
}

TEST(FutureTest, ReadyResultsNeitherSuspendNorGrowTheStack) {
  Future<int> sum = SumOf(200'000, [] { return Future<int>::Ready(1); });
  ASSERT_TRUE(sum.is_ready());
  EXPECT_EQ(sum.Wait(), 200'000);
}

TEST(FutureTest, AResultMayRaceWithItsConsumer) {
  const auto executor = SystemThreads().Start("producer");
  const auto produce = [&] {
    return Future<int>::Start([&](auto done) { executor->Post([done] { done(2); }); });
  };
  for (int i = 0; i < 2000; ++i) ASSERT_EQ(SumOf(2, produce).Then(std::negate<int>()).Wait(), -4);
}

TEST(FutureTest, WhenAllKeepsTheOrderOfItsArguments) {
  std::function<void(int)> finish_first;
  std::vector<Future<int>> futures;
  futures.push_back(Future<int>::Start([&](auto done) { finish_first = done; }));
  futures.push_back(Future<int>::Ready(2));
  auto all = WhenAll(std::move(futures));
  EXPECT_FALSE(all.is_ready());
  finish_first(1);
  EXPECT_THAT(all.Wait(), testing::ElementsAre(1, 2));
}

TEST(FutureTest, AnExceptionOfACoroutineReachesItsConsumer) {
  Future<int> sum = SumOf(1, []() -> Future<int> { throw std::runtime_error("failed"); });
  EXPECT_THROW(sum.Wait(), std::runtime_error);
}

TEST(FutureDeathTest, AResultIsTakenOnce) {
  Future<int> future = Future<int>::Ready(1);
  future.Wait();
  EXPECT_DEATH(future.Wait(), "only once");
}

}  // namespace
}  // namespace ringleader
