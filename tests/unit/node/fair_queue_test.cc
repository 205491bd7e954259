// Protects the shares, the order and the refusals of an applier's queue. A request costs 1 ms, and
// a page 10 ms.
#include <gtest/gtest.h>

#include <algorithm>

#include "node/partition/queue/table_queues.h"
#include "tests/simulation/env/simulation.h"

namespace ringleader {
namespace {

class FairQueueTest : public testing::Test, protected FairQueue::Source {
 protected:
  using Kind = client::RequestKind;

  uint64_t Evaluate(WaitingRequest& waiting) override {
    const data::v1::Request& request = waiting.pending.request;
    served_[{request.table_id(), client::KindOfRequest(request)}].push_back(request.id());
    return request.has_scan() ? 9 * 4096 : 0;
  }
  void Refuse(WaitingRequest& /*waiting*/, const data::v1::Response& why) override {
    refusals_.push_back(why);
  }
  bool IsBlocked() const override { return is_blocked_; }

  void Send(int count, uint64_t table, Kind kind, data::v1::Request request = {}) {
    request.set_table_id(table);
    if (kind == Kind::kGet) request.mutable_get();
    if (kind == Kind::kWrite) request.mutable_put();
    if (kind == Kind::kScan || kind == Kind::kJobScan) request.mutable_scan();
    request.set_unmetered(kind == Kind::kJobScan);
    for (; count > 0; --count) {
      request.set_id(++last_id_);
      queue_.Submit(
          *this, table, /*partition=*/1,
          {.pending = {.request = request, .received = clock_.Now(), .is_fill = are_fills_},
           .bytes = request_bytes_});
    }
  }
  void RunMs(int span_ms) { simulation_.RunFor(std::chrono::milliseconds(span_ms)); }
  double Served(uint64_t table, Kind kind) {
    return static_cast<double>(served_[{table, kind}].size());
  }

  simulation::Simulation simulation_{1};
  simulation::SimulatedClock clock_{simulation_, 1};
  simulation::SimulatedThreads threads_{simulation_, Duration(1), "node"};
  TableQueues queues_{{.fair = {.modelled_cost = std::chrono::milliseconds(1)}}, clock_};
  std::unique_ptr<Executor> applier_ = threads_.Start("applier");
  FairQueue& queue_ = queues_.Of(*applier_);
  std::map<std::pair<uint64_t, Kind>, std::vector<uint64_t>> served_;
  std::vector<data::v1::Response> refusals_;
  uint64_t last_id_ = 0;
  uint64_t request_bytes_ = 0;
  bool is_blocked_ = false;
  bool are_fills_ = false;
};

TEST_F(FairQueueTest, TablesGetEqualTimeAndDivideItAmongTheirKinds) {
  Send(1000, 1, Kind::kScan);
  Send(1000, 2, Kind::kJobScan);
  Send(1000, 2, Kind::kWrite);
  RunMs(400);
  EXPECT_NEAR(Served(1, Kind::kScan), 20, 2);
  EXPECT_NEAR(Served(2, Kind::kJobScan), 10, 2);
  EXPECT_NEAR(Served(2, Kind::kWrite), 100, 15);
  EXPECT_TRUE(std::ranges::is_sorted(served_[{2, Kind::kWrite}]));
}

TEST_F(FairQueueTest, OneCallerOfPagesKeepsItsDebtBetweenThem) {
  Send(1000, 1, Kind::kGet);
  for (int sent = 0, time_ms = 0; time_ms < 400; ++time_ms, RunMs(1)) {
    if (Served(2, Kind::kScan) < sent) continue;
    Send(1, 2, Kind::kScan);
    ++sent;
  }
  EXPECT_NEAR(Served(1, Kind::kGet), 200, 15);
}

TEST_F(FairQueueTest, ABurstAndAFewSlowCallersOnlyWait) {
  Send(450, 1, Kind::kGet);
  RunMs(500);
  for (const uint64_t table : {1, 2, 3}) Send(32, table, Kind::kScan);
  RunMs(1000);
  EXPECT_EQ(Served(1, Kind::kGet) + Served(3, Kind::kScan), 450 + 32);
  EXPECT_TRUE(refusals_.empty());
}

TEST_F(FairQueueTest, AnOverloadedTableIsRefusedWithAHintAndAnotherIsNot) {
  for (int period = 0; period < 30; ++period, RunMs(100)) {
    Send(30, 1, Kind::kScan);
    Send(40, 2, Kind::kGet);
    queues_.Maintain(std::chrono::milliseconds(100));
  }
  EXPECT_EQ(queues_.TakeLoad().overloaded_by, 1U) << "it has fewer requests, but more time";
  EXPECT_EQ(queues_.pressure(), 1);
  RunMs(500);
  EXPECT_EQ(Served(2, Kind::kGet), 1200);
  ASSERT_EQ(Served(1, Kind::kScan) + static_cast<double>(refusals_.size()), 900);
  EXPECT_EQ(refusals_.at(0).error(), data::v1::ERROR_RESOURCE_EXHAUSTED);
  EXPECT_EQ(refusals_.at(0).throttling(), data::v1::THROTTLING_TABLE_QUEUE);
  EXPECT_GT(refusals_.at(0).retry_after_ms(), 0U);
}

TEST_F(FairQueueTest, CompactionDebtSlowsOnlyTheHeavyWriterInProportion) {
  request_bytes_ = 10'000;
  for (const double debt : {0.0, 0.25, 0.75, 0.0}) {
    queues_.set_write_debt(debt);
    served_.clear();
    for (int period = 0; period < 1000; ++period, RunMs(20)) {
      if (period == 10) refusals_.clear();  // the budget has followed the debt
      Send(10, 1, Kind::kWrite);
      Send(1, 1, Kind::kGet);
      if (period % 5 == 0) Send(1, 2, Kind::kWrite);
    }
    EXPECT_NEAR(Served(1, Kind::kWrite), 10'000 * (1 - debt), 300) << debt;
    EXPECT_EQ(Served(1, Kind::kGet) + Served(2, Kind::kWrite), 1200);
    EXPECT_EQ(refusals_.empty(), debt == 0);
  }
}

TEST_F(FairQueueTest, ASlowedTableKeepsASecondOfItsWritesAndIsRefusedTheRestAtOnce) {
  queues_.set_write_debt(1);
  RunMs(200);
  request_bytes_ = 100'000;
  Send(30, 1, Kind::kWrite);
  ASSERT_EQ(refusals_.size(), 26U);
  EXPECT_EQ(refusals_[0].throttling(), data::v1::THROTTLING_TABLE_QUEUE);
  Send(1, 2, Kind::kWrite);
  RunMs(1500);
  EXPECT_EQ(Served(1, Kind::kWrite) + Served(2, Kind::kWrite), 5);
  Send(2, 1, Kind::kWrite);
  EXPECT_EQ(refusals_.size(), 26U);
}

TEST_F(FairQueueTest, QueriesOfAnotherFormAreNotThrottledWithThoseThatOverloadTheirTable) {
  data::v1::Request small;
  small.mutable_query()->mutable_expressions()->set_key_condition("id = :id");
  data::v1::Request large = small;
  large.mutable_query()->mutable_expressions()->set_filter("colour = :colour");
  std::vector<uint64_t> small_ids;
  for (int period = 0; period < 100; ++period, RunMs(20)) {
    Send(60, 1, Kind::kQuery, large);
    Send(1, 1, Kind::kQuery, small);
    small_ids.push_back(last_id_);
  }
  EXPECT_GT(refusals_.size(), 3000U);
  EXPECT_TRUE(std::ranges::all_of(small_ids, [&](uint64_t id) {
    return std::ranges::count(served_[{1, Kind::kQuery}], id) == 1;
  }));
}

TEST_F(FairQueueTest, TheScansOfJobsAreNoStrainOfTheirPartition) {
  Send(10, 1, Kind::kJobScan);
  Send(10, 1, Kind::kGet);
  RunMs(400);
  EXPECT_EQ(TakeTimes().evaluated / std::chrono::milliseconds(1), 10);
}

TEST_F(FairQueueTest, ResentWritesAreNotRefusedAndRequestsOfNodesDoNotWait) {
  data::v1::Request resent;
  resent.mutable_session()->set_session(7);
  Send(2000, 1, Kind::kWrite, resent);
  Send(1, 0, Kind::kWrite);
  EXPECT_EQ(Served(0, Kind::kWrite), 1);
  RunMs(2100);
  EXPECT_EQ(Served(1, Kind::kWrite), 2000);
}

TEST_F(FairQueueTest, FillsEndWithinHalfASecondAndStillGetGrants) {
  are_fills_ = true;
  Send(1000, 1, Kind::kGet);
  int grants = 0;
  for (int i = 0; i < 10; ++i) queue_.GrantIfTimeLeft(*this, 1, [&] { return ++grants; });
  EXPECT_EQ(grants, 2);
  RunMs(400);
  EXPECT_EQ(Served(1, Kind::kGet) + static_cast<double>(refusals_.size()), 1000);
}

TEST_F(FairQueueTest, BlockedWritesKeepTheirOrderAndEndWithTheirSourceOrTheirTime) {
  is_blocked_ = true;
  Send(2, 1, Kind::kWrite);
  RunMs(10);
  is_blocked_ = false;
  Send(1, 1, Kind::kWrite);
  RunMs(10);
  EXPECT_EQ((served_[{1, Kind::kWrite}]), (std::vector<uint64_t>{1, 2, 3}));
  is_blocked_ = true;
  data::v1::Request brief;
  brief.set_timeout_ms(100);
  Send(1, 1, Kind::kWrite, brief);
  Send(1, 1, Kind::kWrite);
  RunMs(200);
  ASSERT_EQ(refusals_.size(), 1U);
  EXPECT_EQ(refusals_[0].error(), data::v1::ERROR_DEADLINE);
  queue_.Drop(*this, {});
  EXPECT_EQ(refusals_.size(), 2U);
}

}  // namespace
}  // namespace ringleader
