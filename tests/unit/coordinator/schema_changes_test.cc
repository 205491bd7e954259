#include "coordinator/placement/schema_changes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

#include "coordinator/metadata/replay_gates.h"
#include "tests/unit/coordinator/catalog_fixture.h"

namespace ringleader::coordinator {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class SchemaChangesTest : public CatalogFixture {
 protected:
  void SetUp() override {
    FormAt(replay::kIndexes.version);
    v1::AddTable added = Orders();
    added.set_settings("tags");
    CreateActive(added);
  }

  // The partition's leader reports this in the next round only, as nodes forget idle tables.
  void Confirm(uint64_t partition, uint64_t version, const std::vector<uint64_t>& backfilled = {}) {
    v1::SchemaProgress& progress = *reports_[partition].add_schemas();
    progress.set_table(table().id());
    progress.set_schema_version(version);
    progress.mutable_backfilled()->Add(backfilled.begin(), backfilled.end());
  }

  Decision Decide() {
    Decision decision;
    changes_.Decide(metadata_, {{1, {1, &reports_[1]}}, {2, {1, &reports_[2]}}}, decision);
    reports_.clear();
    return decision;
  }

  // Applies one round's commands. Returns the partitions that were sent the table.
  std::vector<uint64_t> RunRound() {
    Decision decision = Decide();
    for (const v1::Command& command : decision.commands) EXPECT_TRUE(metadata_.Apply(command).ok());
    std::vector<uint64_t> partitions;
    for (const v1::ApplySchema& directive : decision.orders[1].schema()) {
      EXPECT_EQ(directive.table().schema_version(), table().schema_version());
      EXPECT_EQ(directive.table().settings(), "");
      partitions.push_back(directive.partition());
      for (const uint64_t more : directive.more_partitions()) partitions.push_back(more);
    }
    return partitions;
  }

  SchemaChanges changes_;
  std::map<uint64_t, v1::ReplicaReport> reports_;
};

TEST_F(SchemaChangesTest, AnIndexBecomesActiveWhenEveryPartitionHasBackfilledIt) {
  // Protects: nobody reads an index that lacks the entries of some partition.
  ASSERT_TRUE(AddIndex(GlobalIndexOn("by_day", "day")).ok());
  const uint64_t index = table().schema().indexes(0).id();
  Confirm(1, 2, {index});
  Confirm(2, 1);
  EXPECT_THAT(RunRound(), ElementsAre(2));
  EXPECT_TRUE(table().updating());
  Confirm(2, 2);
  EXPECT_THAT(RunRound(), ElementsAre(2));
  EXPECT_FALSE(table().updating());
  EXPECT_EQ(table().schema().indexes(0).state(), v1::INDEX_STATE_BACKFILLING);
  EXPECT_THAT(Decide().commands, IsEmpty());

  changes_.Reset();  // A new metadata leader asks every partition again.
  EXPECT_THAT(RunRound(), ElementsAre(1, 2));
  Confirm(1, 2, {index});
  Confirm(2, 2, {index});
  EXPECT_THAT(RunRound(), IsEmpty());
  EXPECT_EQ(table().schema().indexes(0).state(), v1::INDEX_STATE_ACTIVE);
  EXPECT_EQ(table().schema_version(), 2u);
  EXPECT_THAT(RunRound(), IsEmpty());
}

TEST_F(SchemaChangesTest, ADroppedIndexStaysListedUntilEveryPartitionKnowsOfTheDrop) {
  // Protects: a partition that skips a version still retires an index dropped during its backfill.
  ASSERT_TRUE(AddIndex(GlobalIndexOn("by_day", "day")).ok());
  Confirm(1, 2);
  Confirm(2, 2);
  const Decision overtaken = Decide();
  ASSERT_TRUE(DropIndex("by_day").ok());
  ASSERT_EQ(overtaken.commands.size(), 1u);
  EXPECT_EQ(metadata_.Apply(overtaken.commands[0]).error, v1::ERROR_CONFLICT);
  EXPECT_EQ(AddIndex(GlobalIndexOn("by_day", "day")).error, v1::ERROR_IN_USE);
  Confirm(1, 3);
  EXPECT_THAT(RunRound(), ElementsAre(2));
  EXPECT_EQ(table().schema().indexes(0).state(), v1::INDEX_STATE_DELETING);
  Confirm(2, 3);
  EXPECT_THAT(RunRound(), IsEmpty());
  EXPECT_THAT(table().schema().indexes(), IsEmpty());
  EXPECT_FALSE(table().updating());
}

TEST_F(SchemaChangesTest, APartitionWithoutALeaderHoldsTheUpdateBack) {
  // Protects: an update is never reported complete for a partition that could not apply it.
  v1::UpdateTableRequest request;
  request.set_expiry_attribute("expires");
  ASSERT_TRUE(Update(request).ok());
  Confirm(1, 2);
  Decision decision;
  changes_.Decide(metadata_, {{1, {1, &reports_[1]}}}, decision);
  EXPECT_THAT(decision.commands, IsEmpty());
}

}  // namespace
}  // namespace ringleader::coordinator
