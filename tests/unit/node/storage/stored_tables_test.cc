// Idle and dropped tables leave nearly nothing in a replica or in its reports.
#include "node/partition/state/tables/stored_tables.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/membership/statistics_report.h"
#include "node/partition/state/effects.h"
#include "tests/unit/node/storage/store_fixture.h"

namespace ringleader {
namespace {

class StoredTablesTest : public StoreTest {
 protected:
  // The table's stream has the next id.
  static TableRecord Live(uint64_t id) {
    coordinator::v1::Table table;
    table.set_id(id);
    table.set_name(absl::StrCat("table-", id));
    table.set_schema_version(1);
    table.mutable_schema()->mutable_partition_key()->set_name("id");
    table.mutable_schema()->mutable_stream()->set_id(id + 1);
    return MakeTableRecord(table).value();
  }
  void CreateAndDrop(uint64_t id) {
    ASSERT_TRUE(tables_.Apply(Live(id), batch_).ok());
    ASSERT_TRUE(tables_.Apply({.id = id, .phase = TablePhase::kRetired}, batch_).ok());
  }
  StoredTables Reloaded() {
    CHECK_OK(store_->WriteLocal(batch_));
    batch_.Clear();
    StoredTables loaded(registry_, 2, [](uint64_t) {});
    CHECK_OK(loaded.Load(*store_));
    return loaded;
  }
  coordinator::v1::ReplicaReport Report(uint64_t term) {
    coordinator::v1::ReplicaReport report;
    report.set_partition(1);
    report.set_term(term);
    AddStatistics(statistics_, report);
    return report;
  }

  std::unique_ptr<Store> store_ = Open();
  Registry registry_;
  StoredTables tables_{registry_, 1, [](uint64_t) {}};
  leveldb::WriteBatch batch_;
  LeaderStatistics statistics_;
};

TEST_F(StoredTablesTest, DroppedTablesEndAsOneRecordAndNeverReturn) {
  CreateAndDrop(1);
  ASSERT_TRUE(tables_.Apply(Live(3), batch_).ok());
  EXPECT_TRUE(Reloaded().needs_folding());
  EXPECT_TRUE(store_->Get(TableKey(1)).ok());
  EXPECT_FALSE(store_->Get(TableKey(2)).ok()) << "an older replica would differ";
  tables_.Fold(batch_);
  for (const uint64_t id : {9, 5, 7}) CreateAndDrop(id);
  const StoredTables loaded = Reloaded();
  EXPECT_FALSE(loaded.needs_folding());
  for (const uint64_t id : {1, 5, 7, 9}) {
    EXPECT_FALSE(store_->Get(TableKey(id)).ok());
    EXPECT_FALSE(loaded.applied().IsNew(Live(id)));
  }
  EXPECT_NE(loaded.applied().Get(3), nullptr);
  EXPECT_TRUE(loaded.applied().IsNew(Live(11)));
  // These bytes are stored, and may not change.
  EXPECT_EQ(store_->Get("\x01retired").value(), std::string("\1\1\0\4\5", 5));
  EXPECT_FALSE(RetiredIds::Decode("\1\1").ok());
  EffectsWriter effects;
  effects.FoldRetired();
  EXPECT_EQ(effects.Finish(1, 2), "\1\1\2\x0a");
}

TEST_F(StoredTablesTest, ReplicasShareDefinitionsAndKnowWhichTablesHaveKeys) {
  for (const uint64_t id : {1, 3, 5}) ASSERT_TRUE(tables_.Apply(Live(id), batch_).ok());
  const std::string key = model::TableRange(3, {}).start + "key";
  batch_.Put(key, "item");
  tables_.NoteWrite(key, 7);
  EXPECT_THAT(tables_.uses(), testing::ElementsAre(testing::Key(3)));
  const StoredTables loaded = Reloaded();
  EXPECT_EQ(loaded.applied().Get(1), tables_.applied().Get(1));
  EXPECT_TRUE(loaded.uses().contains(3));
  EXPECT_EQ(loaded.uses().size(), 1U);
}

TEST_F(StoredTablesTest, ReportsListOnlyChanges) {
  registry_.Opened(1, nullptr, {});
  for (const uint64_t id : {1, 3}) ASSERT_TRUE(tables_.Apply(Live(id), batch_).ok());
  statistics_.SetSize(1, 3, /*items=*/4, /*bytes=*/40, /*counted_ms=*/10, /*is_current=*/true);
  statistics_.SetCounted(1, 20);
  EXPECT_EQ(Report(1).statistics_size(), 1);
  EXPECT_EQ(Report(1).statistics_size(), 0);
  statistics_.Outdate(1, 3);
  statistics_.SetCounted(1, 30);
  EXPECT_EQ(Report(1).statistics().at(0).counted_ms(), 20);
  EXPECT_TRUE(Report(2).replaces_statistics());
}

}  // namespace
}  // namespace ringleader
