// Protects the limits of the span of backdated writes, and the order of a repair's scans.
#include "jobs/regions/backdated.h"

#include <gtest/gtest.h>

#include "ringleader/data/v1/data.pb.h"

namespace ringleader::regions {
namespace {

v1::BackdatedSpan SpanOf(int64_t after_us, int64_t through_us) {
  v1::BackdatedSpan span;
  span.set_after_us(after_us);
  span.set_through_us(through_us);
  return span;
}

int64_t SentTime(const char* region, int64_t time_us) {
  data::v1::ChangeRecord record;
  record.mutable_stamp()->set_region(region);
  record.mutable_stamp()->set_time_us(time_us);
  record.mutable_stamp()->set_written_us(time_us);
  std::string bytes = record.SerializeAsString();
  Redate(SpanOf(100, 200), "west", bytes);
  EXPECT_TRUE(record.ParseFromString(bytes));
  EXPECT_EQ(record.stamp().time_us(), time_us);
  return record.stamp().written_us();
}

TEST(BackdatedTest, OnlyOwnWritesWithinTheSpanAreDatedAfterIt) {
  EXPECT_EQ(SentTime("west", 100), 100);
  EXPECT_EQ(SentTime("west", 101), 201);
  EXPECT_EQ(SentTime("west", 200), 201);
  EXPECT_EQ(SentTime("west", 300), 300);
  EXPECT_EQ(SentTime("east", 150), 150);
}

TEST(BackdatedTest, AResetFollowsTheLastConfirmationOrPrecedesTheStart) {
  constexpr int64_t kHour = 3'600'000'000;
  EXPECT_EQ(EarliestReset(5 * kHour, 4 * kHour, std::chrono::hours(2)), 5 * kHour);
  EXPECT_EQ(EarliestReset(5 * kHour, 6 * kHour, std::chrono::seconds(1)), 6 * kHour);
  EXPECT_EQ(EarliestReset(5 * kHour, 3 * kHour, std::chrono::seconds(1)), 3 * kHour);
}

TEST(BackdatedTest, AScanWaitsForAThirdRegionOnlyIfWritesMayBeBackdated) {
  v1::MemberReport own;
  own.set_incarnation(7);
  v1::Replication& replication = *own.mutable_table()->mutable_schema()->mutable_replication();
  replication.set_self(1);
  replication.set_repair(4);
  Member member;
  for (const uint64_t id : {1, 2, 3, 4}) {
    member.set_id(id);
    member.set_state(id == 4 ? Member::STATE_REMOVED : Member::STATE_ACTIVE);
    MergeMember(member, replication);
  }
  Reports reports{{2, v1::MemberReport()}};
  EXPECT_FALSE(MayStartRepairScan(own, reports, SpanOf(300, 200), 2));
  reports[2] = own;
  EXPECT_TRUE(MayStartRepairScan(own, reports, SpanOf(300, 200), 2));

  reports[2].add_loaded(7);
  reports[3] = own;
  EXPECT_FALSE(MayStartRepairScan(own, reports, SpanOf(100, 200), 2));
  v1::Replication& third = *reports[3].mutable_table()->mutable_schema()->mutable_replication();
  third.set_is_repairing(true);
  EXPECT_TRUE(MayStartRepairScan(own, reports, SpanOf(100, 200), 2));
  third.set_is_repairing(false);
  reports[3].add_loaded(7);
  EXPECT_TRUE(MayStartRepairScan(own, reports, SpanOf(100, 200), 2));
  third.set_complete_through_us(250);
  EXPECT_FALSE(MayStartRepairScan(own, reports, SpanOf(100, 200), 2));
}

}  // namespace
}  // namespace ringleader::regions
