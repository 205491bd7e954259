// Protects an overloaded node from spending its time on refusals, and the requests that wait for
// it.
#include <gtest/gtest.h>

#include "tests/unit/client/router_world.h"

namespace ringleader::client {
namespace {

bool RefuseAsFull(Response* response) {
  response->set_error(data::v1::ERROR_RESOURCE_EXHAUSTED);
  response->set_throttling(data::v1::THROTTLING_TABLE_QUEUE);
  response->set_retry_after_ms(500);
  return true;
}

TEST_F(RouterTest, AnswersReleaseHeldWritesWithFewRefusals) {
  constexpr int kWrites = 900;
  Start();
  // The node takes 20 requests of each frame.
  int frame = -1;
  int taken = 0;
  cluster_->answer = [&](uint64_t, const Request&, Response* response) {
    if (std::exchange(frame, cluster_->frames) != cluster_->frames) taken = 0;
    return ++taken > 20 && RefuseAsFull(response);
  };
  for (int i = 0; i < kWrites; ++i) Begin(UpdateOf(1));
  simulation_.RunFor(milliseconds(450));
  for (const auto& answer : answers_) {
    ASSERT_TRUE(answer.has_value());
    EXPECT_EQ(answer->error(), data::v1::ERROR_NONE);
  }
  EXPECT_EQ(Count(1), kWrites);
  EXPECT_LT(router_->counts().retries, kWrites * 1.1);
}

TEST_F(RouterTest, HeldRequestsKeepTheirDeadlinesAndDelayNoOtherNode) {
  Start();
  int elsewhere = 2;
  while (LeaderOf(elsewhere) == LeaderOf(1)) ++elsewhere;
  cluster_->answer = [&](uint64_t node, const Request&, Response* response) {
    return node == LeaderOf(1) && RefuseAsFull(response);
  };
  const size_t patient = Begin(UpdateOf(1));
  simulation_.RunFor(milliseconds(50));
  EXPECT_EQ(Await(UpdateOf(elsewhere, milliseconds(100))).error(), data::v1::ERROR_NONE);
  EXPECT_EQ(Await(UpdateOf(1, milliseconds(100))).error(), data::v1::ERROR_RESOURCE_EXHAUSTED);
  EXPECT_EQ(cluster_->requests[LeaderOf(1)], 1);
  cluster_->answer = nullptr;
  simulation_.RunFor(milliseconds(500));
  ASSERT_TRUE(answers_[patient].has_value());
  EXPECT_EQ(answers_[patient]->error(), data::v1::ERROR_NONE);
  EXPECT_EQ(Count(1), 1);
}

TEST_F(RouterTest, AWriteThatMayHaveHappenedKeepsItsSequenceUnderOverload) {
  Start();
  int seen = 0;
  cluster_->treat = [&](uint64_t, const Request&) {
    return ++seen == 1 ? Treatment::kServeAndBreak : Treatment::kServe;
  };
  cluster_->answer = [&](uint64_t, const Request&, Response* response) {
    return seen == 2 && RefuseAsFull(response);
  };
  EXPECT_EQ(Await(UpdateOf(1)).error(), data::v1::ERROR_NONE);
  EXPECT_EQ(seen, 3);
  EXPECT_EQ(Count(1), 1);
}

}  // namespace
}  // namespace ringleader::client
