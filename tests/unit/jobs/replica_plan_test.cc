#include "jobs/regions/replica_plan.h"

#include <gtest/gtest.h>

namespace ringleader::regions {
namespace {

// The cases of two operators who act at once, which the simulator's one operator does not reach.
class ReplicaPlanTest : public testing::Test {
 protected:
  struct Row {
    uint64_t id;
    const char* region;
    Member::State state;
  };

  static v1::Table TableOf(uint64_t self, std::initializer_list<Row> rows) {
    v1::Table table;
    table.set_state(v1::TABLE_STATE_ACTIVE);
    v1::Replication& replication = *table.mutable_schema()->mutable_replication();
    replication.set_id(1);
    replication.set_self(self);
    for (const Row& row : rows) {
      Member member;
      member.set_id(row.id);
      member.set_region(row.region);
      member.set_state(row.state);
      MergeMember(member, replication);
    }
    return table;
  }

  static v1::ChangeJobs Plan(const v1::Table& own, const v1::Table& other) {
    std::map<uint64_t, v1::MemberReport> reports;
    *reports[ReplicationOf(other).self()].mutable_table() = other;
    return PlanReplica({own, v1::MemberReport(), reports, {}, true, false, 1})
        .value_or(v1::ChangeJobs());
  }
};

TEST_F(ReplicaPlanTest, TwoRegionsThatRemoveEachOtherBothKeepTheirTable) {
  const std::initializer_list<Row> rows = {{1, "a", Member::STATE_LEAVING},
                                           {2, "b", Member::STATE_LEAVING}};
  const v1::ChangeJobs change = Plan(TableOf(1, rows), TableOf(2, rows));
  EXPECT_FALSE(change.has_delete_table());
  EXPECT_EQ(change.update_table().replication().detached(),
            "all its replicas were removed at once");
}

TEST_F(ReplicaPlanTest, ARegionThatWasInvitedTwiceRemovesItsOtherMember) {
  const v1::Table own =
      TableOf(3, {{1, "a", Member::STATE_ACTIVE}, {3, "c", Member::STATE_ACTIVE}});
  const v1::Table other =
      TableOf(1, {{1, "a", Member::STATE_ACTIVE}, {2, "c", Member::STATE_JOINING}});
  const v1::Replication merged = Plan(own, other).update_table().replication();
  EXPECT_EQ(FindMember(merged, 2).state(), Member::STATE_REMOVED);
  EXPECT_EQ(FindLive(merged, "c").id(), 3);
}

TEST_F(ReplicaPlanTest, AReplicaThatLearnsOfItsForcedRemovalKeepsItsTable) {
  const v1::ChangeJobs change =
      Plan(TableOf(2, {{1, "a", Member::STATE_ACTIVE}, {2, "b", Member::STATE_ACTIVE}}),
           TableOf(1, {{1, "a", Member::STATE_ACTIVE}, {2, "b", Member::STATE_REMOVED}}));
  EXPECT_EQ(change.update_table().replication().detached(), "its replica was removed by force");
  EXPECT_EQ(change.update_table().replication().members_size(), 0);
}

TEST_F(ReplicaPlanTest, TheSixthRegionAndTheRemovalOfTheLastActiveOneAreRefused) {
  v1::Replication replication = ReplicationOf(TableOf(1, {{1, "a", Member::STATE_ACTIVE}}));
  uint64_t id = 1;
  for (const char* const region : {"b", "c", "d", "e"})
    ASSERT_TRUE(AddMember(++id, region, replication).ok());
  EXPECT_EQ(AddMember(++id, "f", replication).message(),
            "A table has replicas in at most 5 regions");
  EXPECT_EQ(RemoveMember("a", /*force=*/false, replication).message(),
            "The replica in a is the last active one");
}

}  // namespace
}  // namespace ringleader::regions
