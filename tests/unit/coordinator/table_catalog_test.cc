#include "coordinator/metadata/table_catalog.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "coordinator/metadata/replay_gates.h"
#include "coordinator/metadata/table_definition.h"
#include "tests/unit/coordinator/catalog_fixture.h"

namespace ringleader::coordinator {
namespace {

using ::testing::HasSubstr;

using TableCatalogTest = CatalogFixture;

v1::Index LocalIndexOn(const std::string& name, const std::string& attribute) {
  v1::Index index;
  index.set_name(name);
  index.add_partition_key()->set_name("customer");
  index.add_sort_key()->set_name(attribute);
  return index;
}

TEST_F(TableCatalogTest, AnOldClusterRefusesEveryNewFieldAndStoresAPlainTableAsBefore) {
  // Protects: old and new builds hold the same state until the cluster version is raised.
  FormAt(replay::kIndexes.version - 1);
  std::vector<v1::AddTable> refused(5, Orders());
  *refused[0].mutable_schema()->add_indexes() = GlobalIndexOn("by_day", "day");
  refused[1].mutable_schema()->set_expiry_attribute("expires");
  refused[2].set_deletion_protection(true);
  refused[3].set_settings("tags");
  refused[4].set_request_id(1);
  for (const v1::AddTable& added : refused) {
    EXPECT_THAT(Create(added).message, HasSubstr("ringctl cluster version --raise"));
  }
  EXPECT_TRUE(metadata_.tables().empty());
  CreateActive();
  EXPECT_THAT(Update({}).message, HasSubstr("ringctl cluster version --raise"));
  EXPECT_EQ(absl::BytesToHexString(metadata_.FindTable("orders")->SerializeAsString()),
            "0a25080112066f7264657273180120012a150a0a0a08637573746f6d657212070a056f726465721006");
}

TEST(TableReceiptsTest, TheySurviveARestartAndAreBoundedInSize) {
  v1::TableCall call;
  call.set_id(1);
  v1::Table table;
  table.set_name("t");
  TableReceipts receipts;
  receipts.Add(call, table);
  v1::MetadataImage image;
  receipts.AddToImage(image);
  EXPECT_EQ(absl::BytesToHexString(image.SerializeAsString()),
            "a203100a090901000000000000001203120174");
  receipts = TableReceipts::FromImage(image);
  EXPECT_EQ(receipts.Find(call, "t"), nullptr);
  v1::TableCall retry = call;
  retry.set_is_retry(true);
  EXPECT_NE(receipts.Find(retry, "t"), nullptr);
  EXPECT_EQ(receipts.Find(retry, "u"), nullptr);
  call.set_id(2);
  table.set_settings(std::string(60'000, 'x'));
  for (int added = 0; added < 5; ++added) receipts.Add(call, table);
  EXPECT_EQ(receipts.Find(retry, "t"), nullptr);
  image.Clear();
  receipts.AddToImage(image);
  EXPECT_EQ(image.table_receipts_size(), 4);
}

TEST_F(TableCatalogTest, IndexesAndTablesNeverShareAnIdEvenAfterARestart) {
  // Protects: a retired id stays retired, so a new index must not receive one.
  FormAt(replay::kIndexes.version);
  v1::AddTable added = Orders();
  *added.mutable_schema()->add_indexes() = LocalIndexOn("by_total", "total");
  CreateActive(added);
  metadata_ = *Metadata::FromImage(metadata_.Image());
  v1::Index index = GlobalIndexOn("by_day", "day");
  index.set_id(1);
  ASSERT_TRUE(AddIndex(index).ok());
  EXPECT_EQ(table().schema().indexes(0).id(), 2u);
  EXPECT_EQ(table().schema().indexes(0).state(), v1::INDEX_STATE_ACTIVE);
  EXPECT_EQ(table().schema().indexes(1).id(), 3u);
  EXPECT_EQ(table().schema().indexes(1).state(), v1::INDEX_STATE_BACKFILLING);
  added.set_name("other");
  EXPECT_EQ(Create(added).id, 4u);
}

TEST_F(TableCatalogTest, ARepeatedRequestSucceedsWithoutUndoingALaterOne) {
  // Protects: a retry after a lost response neither fails nor applies twice.
  FormAt(replay::kIndexes.version);
  v1::AddTable added = Orders();
  added.set_request_id(10);
  CreateActive(added);
  v1::UpdateTableRequest first;
  first.set_request_id(11);
  first.set_expected_revision(0);
  first.set_settings("first");
  v1::UpdateTableRequest second;
  second.set_request_id(12);
  second.set_settings("second");
  for (const auto& request : {first, second, first}) EXPECT_TRUE(Update(request).ok());
  EXPECT_TRUE(Create(added).ok());
  EXPECT_EQ(table().settings(), "second");
  EXPECT_EQ(table().revision(), 2u);
  EXPECT_EQ(table().last_request(), 12u);
  EXPECT_EQ(Create(Orders()).error, v1::ERROR_EXISTS);
  first.set_request_id(13);
  EXPECT_EQ(Update(first).error, v1::ERROR_CONFLICT);
}

TEST_F(TableCatalogTest, OnlyIndexesAndExpiryRaiseTheSchemaVersion) {
  // Protects: tagging a table costs the partitions nothing, and works while it is being created.
  FormAt(replay::kIndexes.version);
  ASSERT_TRUE(Create(Orders()).ok());
  v1::UpdateTableRequest request;
  request.set_settings("tags");
  EXPECT_TRUE(Update(request).ok());
  EXPECT_EQ(table().schema_version(), 1u);
  request.set_expiry_attribute("expires");
  EXPECT_EQ(Update(request).error, v1::ERROR_IN_USE);
  CreateActive();
  EXPECT_FALSE(table().updating());
  EXPECT_TRUE(Update(request).ok());
  EXPECT_TRUE(Update(request).ok());
  EXPECT_EQ(table().schema_version(), 2u);
  EXPECT_TRUE(table().updating());
}

TEST_F(TableCatalogTest, ARefusedUpdateChangesNothing) {
  // Protects: an update applies all of its changes or none.
  FormAt(replay::kIndexes.version);
  v1::AddTable added = Orders();
  *added.mutable_schema()->add_indexes() = LocalIndexOn("by_total", "total");
  *added.mutable_schema()->add_indexes() = GlobalIndexOn("by_day", "day");
  CreateActive(added);
  const std::string before = metadata_.Image().SerializeAsString();
  v1::UpdateTableRequest request;
  request.set_deletion_protection(true);
  request.add_delete_indexes("by_day");
  *request.add_create_indexes() = GlobalIndexOn("by_order", "order");
  request.mutable_create_indexes(0)->mutable_partition_key(0)->set_type(v1::KEY_TYPE_NUMBER);
  EXPECT_THAT(Update(request).message, HasSubstr("order is both S and N"));
  EXPECT_EQ(DropIndex("by_total").error, v1::ERROR_NOT_FOUND);
  EXPECT_EQ(DropIndex("absent").error, v1::ERROR_NOT_FOUND);
  EXPECT_THAT(AddIndex(GlobalIndexOn("by_total", "x")).message, HasSubstr("already exists"));
  EXPECT_THAT(AddIndex(LocalIndexOn("late", "x")).message, HasSubstr("with its table"));
  request.Clear();
  request.set_settings(std::string(kTableSettingsBytesMax + 1, 's'));
  EXPECT_EQ(Update(request).error, v1::ERROR_INVALID);
  request.Clear();
  request.set_id(table().id() + 1);
  EXPECT_EQ(Update(request).error, v1::ERROR_NOT_FOUND);
  EXPECT_EQ(metadata_.Image().SerializeAsString(), before);
}

TEST_F(TableCatalogTest, AProtectedTableIsDeletedOnlyAfterTheProtectionIsLifted) {
  // Protects: deletion protection holds for every client, because the state machine enforces it.
  FormAt(replay::kIndexes.version);
  v1::AddTable added = Orders();
  added.set_deletion_protection(true);
  CreateActive(added);
  EXPECT_EQ(Delete().error, v1::ERROR_INVALID);
  EXPECT_THAT(Delete().message, HasSubstr("protected against deletion"));
  v1::UpdateTableRequest request;
  request.set_deletion_protection(false);
  ASSERT_TRUE(Update(request).ok());
  EXPECT_TRUE(Delete().ok());
  EXPECT_EQ(AddIndex(GlobalIndexOn("by_day", "day")).error, v1::ERROR_IN_USE);
}

TEST_F(TableCatalogTest, TheCatalogStaysSmallEnoughForACheckpoint) {
  // Protects: tags cannot grow the metadata until a coordinator is unable to read it back.
  FormAt(replay::kIndexes.version);
  v1::AddTable added = Orders();
  added.set_settings(std::string(kTableSettingsBytesMax, 's'));
  while (Create(added).ok()) added.set_name(absl::StrCat("table", metadata_.tables().size()));
  EXPECT_THAT(Create(added).message, HasSubstr("32 MiB"));
  EXPECT_LT(metadata_.tables().size(), kCatalogBytesMax / kTableSettingsBytesMax);
  v1::UpdateTableRequest request;
  request.set_settings("");
  EXPECT_TRUE(Update(request).ok());
  EXPECT_TRUE(Create(added).ok());
}

TEST_F(TableCatalogTest, EachRuleForIndexesHasItsError) {
  // Protects: nodes receive only definitions that they can store, and users read DynamoDB's texts.
  v1::Index wide = GlobalIndexOn("wide", "a");
  for (const char* name : {"b", "c", "d"}) wide.add_partition_key()->set_name(name);
  for (const char* name : {"e", "f", "g", "h"}) wide.add_sort_key()->set_name(name);
  const auto error_with = [&](const std::function<void(v1::Index&)>& change, int copies = 1) {
    v1::TableSchema schema = Orders().schema();
    for (int i = 0; i < copies; ++i) {
      v1::Index& index = *schema.add_indexes() = wide;
      index.set_name(absl::StrCat("index", i));
      change(index);
    }
    return std::string(ValidateTableDefinition("orders", schema).message());
  };
  const auto make_local = [](v1::Index& index) { index = LocalIndexOn(index.name(), "total"); };
  const auto project_ten = [](v1::Index& index) {
    index.set_projection(v1::PROJECTION_INCLUDE);
    for (int i = 0; i < 10; ++i) index.add_non_key_attributes(absl::StrCat("n", i));
  };
  EXPECT_EQ(error_with([](v1::Index&) {}, 20), "");
  EXPECT_EQ(error_with(make_local, 5), "");
  EXPECT_EQ(error_with(project_ten, 10), "");
  const std::vector<std::pair<std::string, std::string>> errors = {
      {error_with([](v1::Index&) {}, 21), "per-table limit of 20"},
      {error_with(make_local, 6), "per-table limit of 5"},
      {error_with(project_ten, 11), "at most 100"},
      {error_with([](v1::Index& i) { i.set_name("same"); }, 2), "Duplicate index name: same"},
      {error_with([](v1::Index& i) { i.set_name("x"); }), "at least 3 characters"},
      {error_with([](v1::Index& i) { i.clear_partition_key(); }), "not a HASH key"},
      {error_with([](v1::Index& i) { i.add_partition_key()->set_name("i"); }), "at most 4 HASH"},
      {error_with([](v1::Index& i) { i.add_sort_key()->set_name("i"); }), "at most 4 HASH"},
      {error_with([](v1::Index& i) { i.set_global(false); }), "at most 1 HASH"},
      {error_with([](v1::Index& i) { i.mutable_sort_key(3)->set_name("b"); }), "b twice"},
      {error_with([](v1::Index& i) { i.mutable_sort_key(3)->clear_name(); }), "1 to 255 bytes"},
      {error_with([](v1::Index& i) {
         i.mutable_sort_key(3)->set_name("order");
         i.mutable_sort_key(3)->set_type(v1::KEY_TYPE_BINARY);
       }),
       "order is both S and B"},
  };
  for (const auto& [error, expected] : errors) EXPECT_THAT(error, HasSubstr(expected));
}

}  // namespace
}  // namespace ringleader::coordinator
