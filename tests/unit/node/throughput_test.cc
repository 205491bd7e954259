// Capacity limits, in virtual time.
#include <gtest/gtest.h>

#include "node/partition/state/capacity_limits.h"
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

  simulation::Simulation simulation_{1};
  simulation::SimulatedClock clock_{simulation_, 1};
  coordinator::v1::CapacityShares shares_;
  CapacityLimits limits_{clock_};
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

TEST_F(ThroughputTest, AdmittedReadsCauseNoMoreDebtThanOneTransaction) {
  Share(1, 10, 0, /*provisioned=*/false);
  int units = 0;
  for (; units < 10'000 && !limits_.CheckRead(1, nullptr, /*is_admitted=*/true).has_value();
       ++units)
    limits_.ChargeRead(1, 1, 1);
  EXPECT_NEAR(units, 2258, 2);
}

TEST_F(ThroughputTest, ADebtCountsAsDemandUntilItIsRepaid) {
  Share(1, 100, 0, /*provisioned=*/false);
  limits_.ChargeRead(1, 300 * 4096, 1);
  limits_.TakeDemand();
  simulation_.RunFor(std::chrono::seconds(1));
  EXPECT_NEAR(limits_.TakeDemand()[1].reads, 100, 2);
  simulation_.RunFor(std::chrono::seconds(2));
  EXPECT_TRUE(limits_.TakeDemand().empty());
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

}  // namespace
}  // namespace ringleader
