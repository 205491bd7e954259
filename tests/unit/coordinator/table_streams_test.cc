// Tests the streams of the table catalog: ids, schema versions, retention and the cluster version.
#include <gtest/gtest.h>

#include "coordinator/metadata/replay_gates.h"
#include "tests/unit/coordinator/catalog_fixture.h"

namespace ringleader::coordinator {
namespace {

class TableStreams : public CatalogFixture {
 protected:
  CommandOutcome SetView(v1::StreamView view, int64_t time_ms) {
    v1::Command command;
    command.set_time_ms(time_ms);
    command.mutable_update_table()->set_name("orders");
    command.mutable_update_table()->set_stream_view(view);
    return metadata_.Apply(command);
  }

  std::vector<v1::Stream> Listed(int64_t now_ms) { return metadata_.streams().List("", now_ms); }
};

TEST_F(TableStreams, EachEnablingHasAHigherIdAndALaterLabel) {
  FormAt(replay::kStreams.version);
  CreateActive();
  EXPECT_EQ(SetView(v1::STREAM_VIEW_NONE, 5).error, v1::ERROR_INVALID);
  ASSERT_TRUE(SetView(v1::STREAM_VIEW_KEYS_ONLY, 5).ok());
  EXPECT_TRUE(table().updating());
  EXPECT_EQ(SetView(v1::STREAM_VIEW_NEW_IMAGE, 5).error, v1::ERROR_INVALID);
  ASSERT_TRUE(SetView(v1::STREAM_VIEW_NONE, 5).ok());
  EXPECT_EQ(table().schema().stream().id(), 2);
  ASSERT_TRUE(SetView(v1::STREAM_VIEW_NEW_IMAGE, 4).ok());
  EXPECT_EQ(table().schema_version(), 4);
  EXPECT_EQ(table().schema().stream().id(), 3);
  EXPECT_EQ(table().schema().stream().created_ms(), 6);
  ASSERT_EQ(Listed(10).size(), 2);
  EXPECT_EQ(Listed(10)[0].disabled_ms(), 5);
  EXPECT_EQ(Listed(10)[1].disabled_ms(), 0);
}

TEST(StreamList, KeepsTheSettingsOfDeletedTablesWithinALimitOrForgetsTheirStreams) {
  StreamList list;
  v1::Table table;
  table.set_settings(std::string(kOwnersBytesMax / 2, 's'));
  for (const uint64_t id : {1, 2, 3, 4}) {
    table.set_id(id);
    table.mutable_schema()->mutable_stream()->set_id(id);
    if (id != 4) list.Enable(table, 1);
    list.Disable(id, 100);
    list.KeepOwner(table);
  }
  v1::MetadataImage image;
  list.AddToImage(image);
  list = StreamList::FromImage(image);
  ASSERT_EQ(list.List("", 100).size(), 2);
  for (const v1::Stream& stream : list.List("", 100))
    EXPECT_TRUE(list.owners().contains(stream.table_id()));
  list.Enable(table, 101 + kStreamRetentionMs);
  EXPECT_TRUE(list.owners().empty());
}

TEST_F(TableStreams, AStreamOutlivesItsTableByADayAndSurvivesACheckpoint) {
  FormAt(replay::kStreams.version);
  v1::AddTable added = Orders();
  added.mutable_schema()->mutable_stream()->set_view(v1::STREAM_VIEW_OLD_IMAGE);
  CreateActive(added);
  v1::Command command;
  command.set_time_ms(100);
  command.set_delete_table("orders");
  ASSERT_TRUE(metadata_.Apply(command).ok());
  command.mutable_table_gone()->set_table(1);
  command.mutable_table_gone()->set_schema_version(2);
  ASSERT_TRUE(metadata_.Apply(command).ok());
  metadata_ = *Metadata::FromImage(metadata_.Image());
  ASSERT_EQ(Listed(100 + kStreamRetentionMs).size(), 1);
  EXPECT_EQ(Listed(100)[0].sort_key().name(), "order");
  EXPECT_TRUE(Listed(101 + kStreamRetentionMs).empty());

  added.set_created_ms(101 + kStreamRetentionMs);
  CreateActive(added);
  EXPECT_EQ(metadata_.Image().streams_size(), 1);
}

TEST_F(TableStreams, TheListOfDisabledStreamsIsBounded) {
  v1::MetadataImage image;
  for (uint64_t id = 1; id <= kDisabledStreamsMax + 1; ++id) {
    image.add_streams()->set_id(id);
    image.mutable_streams()->rbegin()->set_disabled_ms(static_cast<int64_t>(id) - 1);
  }
  StreamList list = StreamList::FromImage(image);
  list.Disable(1, 10'000);
  const std::vector<v1::Stream> listed = list.List("", 10'000);
  ASSERT_EQ(listed.size(), kDisabledStreamsMax);
  EXPECT_EQ(listed[1].id(), 3);
}

TEST_F(TableStreams, TheArchiveIsNotListed) {
  FormAt(replay::kStreams.version);
  CreateActive();
  v1::UpdateTableRequest request;
  request.set_archive(true);
  request.set_bytes_max(1000);
  ASSERT_TRUE(Update(request).ok());
  ASSERT_TRUE(Update(request).ok());
  EXPECT_EQ(table().schema_version(), 2);
  EXPECT_EQ(table().schema().archive().id(), 2);
  EXPECT_EQ(table().schema().archive().view(), v1::STREAM_VIEW_NEW_AND_OLD_IMAGES);
  EXPECT_EQ(table().schema().bytes_max(), 1000);
  EXPECT_TRUE(Listed(0).empty());
}

TEST_F(TableStreams, AnOlderClusterRefusesThem) {
  FormAt(replay::kIndexes.version);
  CreateActive();
  EXPECT_NE(SetView(v1::STREAM_VIEW_KEYS_ONLY, 1).message.find("need cluster version 5"),
            std::string::npos);
  v1::AddTable added = Orders();
  added.set_name("large");
  added.mutable_schema()->set_large_items(true);
  EXPECT_EQ(Create(added).error, v1::ERROR_INVALID);
}

}  // namespace
}  // namespace ringleader::coordinator
