// Capacity limits and the queues that keep tables apart, in virtual time.
#include <gtest/gtest.h>

#include <deque>

#include "node/partition/state/capacity_limits.h"
#include "node/service/table_queues.h"
#include "tests/simulation/env/simulation.h"

namespace ringleader {
namespace {

using std::chrono::milliseconds;

class ThroughputTest : public testing::Test {
 protected:
  void Share(uint64_t id, double reads, double writes, bool provisioned) {
    coordinator::v1::CapacityShare& share = *shares_.add_shares();
    share.set_id(id);
    share.set_provisioned(provisioned);
    share.mutable_units()->set_reads(reads);
    share.mutable_units()->set_writes(writes);
    limits_.SetShares(shares_);
  }
  // Reads 8 KiB as often as the limit allows, and returns the units.
  int ReadUnitsNow(uint64_t id) {
    int units = 0;
    for (; !limits_.CheckRead(id).has_value(); units += 2) limits_.ChargeRead(id, 8192, 1);
    return units;
  }
  // Returns true if the request has reached its partition.
  bool Send(uint64_t table) {
    PendingRequest pending{
        .respond = [this](const data::v1::Response& response) { last_ = response; }};
    pending.request.mutable_put();
    if (!queues_.Enter(table, pending)) return false;
    running_.push_back(std::move(pending));
    return true;
  }
  void AnswerAll() {
    while (!running_.empty()) {
      for (PendingRequest& pending : std::exchange(running_, {})) pending.respond({});
      simulation_.RunFor(milliseconds(1));
    }
  }
  // Table 1 sends a burst and returns how much of it passes at once.
  int Round(bool has_neighbour, Duration delay) {
    int passed = 0;
    for (int i = 0; i < 1000; ++i) passed += Send(1) ? 1 : 0;
    if (has_neighbour) {
      EXPECT_TRUE(Send(2));
    }
    queues_.NoteDelay(delay);
    AnswerAll();
    queues_.Maintain(milliseconds(100));
    return passed;
  }

  simulation::Simulation simulation_{1};
  simulation::SimulatedClock clock_{simulation_, 1};
  simulation::SimulatedThreads threads_{simulation_, Duration(1), "node"};
  std::unique_ptr<Executor> executor_ = threads_.Start("node");
  coordinator::v1::CapacityShares shares_;
  CapacityLimits limits_{clock_};
  std::deque<PendingRequest> running_;
  data::v1::Response last_;
  TableQueues queues_{{}, *executor_, [this](std::vector<PendingRequest> requests) {
                        for (PendingRequest& pending : requests)
                          running_.push_back(std::move(pending));
                      }};
};

TEST_F(ThroughputTest, AdmittedUnitsStayWithinRateBurstAndDebt) {
  Share(1, 100, 0, /*provisioned=*/true);
  Share(2, 100, 0, /*provisioned=*/false);
  int units = 0;
  for (int step = 0; step < 100; ++step, simulation_.RunFor(milliseconds(100)))
    units += ReadUnitsNow(1);
  EXPECT_NEAR(units, 1090, 3);
  simulation_.RunFor(std::chrono::hours(1));
  EXPECT_NEAR(ReadUnitsNow(1), 30'000, 2);
  EXPECT_NEAR(ReadUnitsNow(2), 100, 2);
  EXPECT_EQ(limits_.CheckRead(1)->throttling(), data::v1::THROTTLING_PROVISIONED);
  EXPECT_EQ(limits_.CheckRead(2)->throttling(), data::v1::THROTTLING_ON_DEMAND);
  EXPECT_FALSE(limits_.CheckRead(3).has_value());
  EXPECT_GT(limits_.TakeDemand()[1].reads, 31'000);
}

TEST_F(ThroughputTest, AGlobalIndexWithoutCapacityThrottlesItsTable) {
  model::TableSchema table;
  table.id = 1;
  table.global_indexes.emplace_back().id = 2;
  table.global_indexes.back().name = "by-color";
  Share(1, 0, 1000, true);
  Share(2, 0, 5, true);
  data::v1::Capacity units;
  units.add_indexes()->set_name("by-color");
  units.mutable_indexes(0)->set_units(1);
  int writes = 0;
  for (; !limits_.CheckWrite(table).has_value(); ++writes) limits_.ChargeWrite(table, units, 1);
  EXPECT_EQ(writes, 5);
}

TEST_F(ThroughputTest, ABusyTableIsHeldBackOnlyWhileItDelaysAQuietOne) {
  for (int i = 0; i < 10; ++i) EXPECT_EQ(Round(/*has_neighbour=*/false, milliseconds(5)), 1000);
  for (int i = 0; i < 10; ++i) EXPECT_EQ(Round(/*has_neighbour=*/true, Duration(0)), 1000);
  for (int i = 0; i < 10; ++i) Round(true, milliseconds(5));
  EXPECT_EQ(Round(true, milliseconds(5)), TableQueueOptions().window_min);
  for (int i = 0; i < 20; ++i) Round(false, milliseconds(5));
  EXPECT_EQ(Round(false, milliseconds(5)), 1000);
  EXPECT_EQ(queues_.TakeCounts()[1].writes, 52'000U);
}

TEST_F(ThroughputTest, TheScanOfABackupHoldsNoTableBack) {
  for (int i = 0; i < 10; ++i) {
    PendingRequest page{.respond = [](const data::v1::Response&) {}};
    page.request.mutable_scan();
    page.request.set_unmetered(true);
    EXPECT_TRUE(queues_.Enter(2, page));
    page.respond({});
    EXPECT_EQ(Round(/*has_neighbour=*/false, milliseconds(5)), 1000);
  }
}

TEST_F(ThroughputTest, TheScanOfABackupWaitsWhileRequestsDoButGoesOn) {
  const auto passes = [this] {
    PendingRequest page{.respond = [](const data::v1::Response&) {}};
    page.request.mutable_scan()->set_exclusive_start_key("key");
    page.request.set_unmetered(true);
    return queues_.Enter(1, page);
  };
  for (int i = 0; i < 20; ++i) Round(/*has_neighbour=*/false, milliseconds(5));
  EXPECT_FALSE(passes());
  simulation_.RunFor(milliseconds(500));
  EXPECT_EQ(running_.size(), 1U);
  AnswerAll();
  for (int i = 0; i < 60; ++i) Round(/*has_neighbour=*/false, Duration(0));
  EXPECT_TRUE(passes());
}

// The old items of a backup would otherwise outgrow its table.
TEST_F(ThroughputTest, TheScanOfABackupKeepsUpWithTheRequestsOfItsTable) {
  for (int i = 0; i < 20; ++i) Round(/*has_neighbour=*/true, milliseconds(5));
  for (const uint64_t table : {2, 1}) {
    PendingRequest page{.respond = [](const data::v1::Response&) {}};
    page.request.set_table_id(table);
    page.request.mutable_scan()->set_exclusive_start_key("key");
    page.request.mutable_scan()->set_limit(256);
    page.request.set_unmetered(true);
    EXPECT_FALSE(queues_.Enter(table, page));
  }
  // Table 1 has had 10,000 requests a second.
  simulation_.RunFor(milliseconds(30));
  ASSERT_EQ(running_.size(), 1U);
  EXPECT_EQ(running_.front().request.table_id(), 1U);
  simulation_.RunFor(milliseconds(80));
  EXPECT_EQ(running_.size(), 2U);
}

TEST_F(ThroughputTest, ATableThatIsHeldBackHasAShortQueue) {
  for (int i = 0; i < 10; ++i) Round(/*has_neighbour=*/true, milliseconds(5));
  int sent = 0;
  for (; last_.error() == data::v1::ERROR_NONE; ++sent) Send(1);
  EXPECT_EQ(sent, 1025);
  AnswerAll();
}

TEST_F(ThroughputTest, AnOverloadedTableIsRefusedWithAHintAndAnotherIsNot) {
  while (Send(1)) {
  }
  EXPECT_EQ(running_.size(), TableQueueOptions().unanswered_min);
  EXPECT_EQ(last_.error(), data::v1::ERROR_RESOURCE_EXHAUSTED);
  EXPECT_GT(last_.retry_after_ms(), 0U);
  EXPECT_EQ(last_.throttling(), data::v1::THROTTLING_TABLE_QUEUE);
  EXPECT_TRUE(Send(2));
  AnswerAll();
  EXPECT_TRUE(Send(1));
}

}  // namespace
}  // namespace ringleader
