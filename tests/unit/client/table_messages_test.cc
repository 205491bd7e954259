#include "client/calls/table_messages.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "ctl/frame/table_text.h"

namespace ringleader::client {
namespace {

TEST(TableMessages, ADefinitionSurvivesTheWireAndItsStatisticsFindTheirIndex) {
  // Protects: `table describe` shows the index that was asked for, with its own size and progress.
  const auto parsed = ctl::ParseIndexes(
      {"wide,key=a:S,key=b:N,sort=c:B,include=x,include=y", "lean,key=d,keys-only"},
      IndexKind::kGlobal);
  ASSERT_TRUE(parsed.ok()) << parsed.status();
  TableOptions options{.indexes = *parsed, .expiry_attribute = "expires"};
  options.indexes.push_back({.name = "near", .kind = IndexKind::kLocal, .sort_key = {{"e"}}});
  const auto request = CreateTableRequestOf("orders", {{"id"}, model::KeyAttribute{"n"}}, options);
  ASSERT_TRUE(request.ok()) << request.status();
  coordinator::v1::TableResponse response;
  *response.mutable_table()->mutable_schema() = request->schema();
  coordinator::v1::Index& wide = *response.mutable_table()->mutable_schema()->mutable_indexes(0);
  wide.set_id(7);
  wide.set_state(coordinator::v1::INDEX_STATE_BACKFILLING);
  coordinator::v1::Statistics& figures = *response.add_statistics();
  figures.set_id(7);
  figures.set_items(12);
  figures.set_backfilled(0.259);

  const TableDescription table = DescriptionOf(response.table(), response.statistics());
  ASSERT_EQ(table.indexes.size(), 3u);
  EXPECT_EQ(table.indexes[0].definition, options.indexes[0]);
  EXPECT_EQ(table.indexes[1].definition, options.indexes[1]);
  EXPECT_EQ(table.expiry_attribute, "expires");
  EXPECT_THAT(
      ctl::DescriptionText(table),
      ::testing::EndsWith(
          "INDEX  KIND    STATE        PARTITION KEY  SORT KEY  PROJECTION    ITEMS  BYTES  "
          "BACKFILLED\n"
          "wide   global  backfilling  a:S,b:N        c:B       keys and x,y  12     0      25%\n"
          "lean   global  active       d:S                      keys only     0      0      -\n"
          "near   local   active       id:S           e:S       all           0      0      -\n"));
}

TEST(TableMessages, AnUpdateSendsOnlyTheFieldsThatWereSet) {
  // Protects: adding an index does not turn expiry or deletion protection off.
  const auto nothing = UpdateTableRequestOf("orders", {.delete_indexes = {"wide"}});
  EXPECT_FALSE(nothing->has_expiry_attribute() || nothing->has_deletion_protection());
  const auto off =
      UpdateTableRequestOf("orders", {.expiry_attribute = "", .deletion_protection = false});
  EXPECT_TRUE(off->has_expiry_attribute() && off->has_deletion_protection());
}

TEST(TableMessages, MalformedIndexesAreRefusedWithTheirCause) {
  // Protects: a typing mistake never creates a different index than the intended one.
  const std::vector<std::pair<std::string, std::string>> causes = {
      {"name", "key= is missing"},
      {"name,key=a,range=b", "'range=b' is not"},
      {"name,key=a:BOOL", "a:BOOL"},
      {"name,key=a,keys-only,include=b", "contradicts"}};
  for (const auto& [text, cause] : causes) {
    const absl::Status status = ctl::ParseIndexes({text}, IndexKind::kGlobal).status();
    EXPECT_THAT(std::string(status.message()), ::testing::HasSubstr(cause));
  }
  const IndexDefinition on_a_list{.name = "name", .partition_key = {{"a", AttributeType::kList}}};
  EXPECT_EQ(KindOf(UpdateTableRequestOf("orders", {.create_indexes = {on_a_list}}).status()),
            ErrorKind::kValidation);
}

}  // namespace
}  // namespace ringleader::client
