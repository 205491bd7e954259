// The stored formats of indexes, and the receiver's end of a delivery.
#include <gtest/gtest.h>

#include "absl/strings/escaping.h"
#include "model/codec/index_codec.h"
#include "model/item_codec.h"
#include "model/json.h"
#include "node/index/delivery.h"
#include "node/partition/state/effects.h"
#include "node/storage/index_records.h"

namespace ringleader {
namespace {

class IndexDeliveryTest : public testing::Test {
 protected:
  IndexDeliveryTest() {
    TableInfo table{.record = {.id = 5, .schema_version = 2}};
    table.schema = {.id = 5, .key = {.partition = {"id"}}};
    table.schema.global_indexes.push_back({.id = 6, .key = {.partition = {"color"}}});
    tables_.Define(std::make_shared<const TableInfo>(table));
    key_ = *model::IndexCodec::Find(tables_.Get(5)->schema, 6)->KeyOf(item_);
    request_.set_table_id(5);
    request_.set_schema_version(2);
    request_.mutable_deliver_index()->set_index(6);
    request_.mutable_deliver_index()->set_shard(3);
  }

  data::v1::DeliverIndex::Change& AddChange(uint64_t sequence) {
    data::v1::DeliverIndex::Change& change = *request_.mutable_deliver_index()->add_changes();
    change.set_sequence(sequence);
    change.set_key(key_);
    return change;
  }
  Evaluation Evaluate(uint64_t mark, const model::TokenRange& range = {}) {
    return *EvaluateDelivery(request_, tables_, range, [mark](const std::string& key) {
      EXPECT_EQ(key, DeliveryMarkKey(6, 3));
      return std::optional<std::string>(EncodeDeliveryMark(mark));
    });
  }

  const model::Item item_ = *model::ItemFromPlainJson(R"({"id":"a","color":"r"})");
  AppliedTables tables_;
  std::string key_;
  data::v1::Request request_;
};

// Stored data consists of these bytes, so they may not change.
TEST_F(IndexDeliveryTest, GoldenBytes) {
  EXPECT_EQ(absl::BytesToHexString(key_.substr(0, 9)), "100000000000000006");
  EXPECT_EQ(model::TokenInKey(key_), model::Xxh64(absl::HexStringToBytes("04720001"), 6));
  EXPECT_EQ(absl::BytesToHexString(key_.substr(17)), "0472000104610001");
  EXPECT_EQ(absl::BytesToHexString(IndexChangeKey(0x0102)), "060000000000000102");
  EXPECT_EQ(absl::BytesToHexString(EncodeIndexChange({5, "k", "e"})), "05016b0165");
  EXPECT_EQ(absl::BytesToHexString(DeliveryMarkKey(6, 3)), "0700000000000000060000000000000003");
  EXPECT_EQ(absl::BytesToHexString(EncodeDeliveryMark(300)), "ac02");
  EXPECT_EQ(absl::BytesToHexString(BackfillCursorKey(6)), "0700000000000000060000000000000000");
  EXPECT_EQ(absl::BytesToHexString(EncodeBackfillCursor({true, "k"})), "01016b");
  EffectsWriter effects;
  effects.IndexChange("c");
  EXPECT_EQ(absl::BytesToHexString(effects.Finish(1, 2)), "010102070163");
}

// A late delivery from a deposed leader must not bring back an entry that was deleted since.
TEST_F(IndexDeliveryTest, ChangesUpToTheMarkAreSkipped) {
  AddChange(10).set_entry(model::EncodeItem(item_));
  AddChange(11);
  EXPECT_EQ(Evaluate(9).mutations.size(), 3u);
  const Evaluation partly = Evaluate(10);
  ASSERT_EQ(partly.mutations.size(), 2u);
  EXPECT_FALSE(partly.mutations[0].value.has_value());
  EXPECT_EQ(partly.mutations[1].value, EncodeDeliveryMark(11));
  const Evaluation late = Evaluate(20);
  ASSERT_EQ(late.mutations.size(), 1u);
  EXPECT_EQ(late.mutations[0].value, EncodeDeliveryMark(20));
}

TEST_F(IndexDeliveryTest, AnUnknownIndexIsRetriedUnlessItWasDropped) {
  request_.mutable_deliver_index()->set_index(7);
  const Evaluation dropped = Evaluate(0);
  EXPECT_EQ(dropped.response.error(), data::v1::ERROR_NONE);
  EXPECT_TRUE(dropped.mutations.empty());
  request_.set_schema_version(3);
  EXPECT_EQ(Evaluate(0).response.error(), data::v1::ERROR_UNAVAILABLE);
}

TEST_F(IndexDeliveryTest, ForeignKeysAndMalformedEntriesAreRefused) {
  data::v1::DeliverIndex::Change& change = AddChange(1);
  EXPECT_EQ(Evaluate(0, {0, 0}).response.error(), data::v1::ERROR_WRONG_ROUTE);
  change.set_entry(model::EncodeItem(*model::ItemFromPlainJson(R"({"color":"r"})")));
  EXPECT_EQ(Evaluate(0).response.error(), data::v1::ERROR_VALIDATION);
  change.clear_entry();
  change.set_key(StateKey());
  EXPECT_EQ(Evaluate(0).response.error(), data::v1::ERROR_VALIDATION);
}

TEST_F(IndexDeliveryTest, ADeliveryThatHasOvertakenAnotherIsRefused) {
  AddChange(11);
  request_.mutable_deliver_index()->set_after(10);
  EXPECT_EQ(Evaluate(9).response.error(), data::v1::ERROR_UNAVAILABLE);
  EXPECT_TRUE(Evaluate(9).mutations.empty());
  EXPECT_EQ(Evaluate(10).mutations.size(), 2U);
}

}  // namespace
}  // namespace ringleader
