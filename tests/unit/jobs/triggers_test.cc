// Protects the parts of triggers that need no cluster: filters, events and positions.
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "google/protobuf/text_format.h"
#include "gtest/gtest.h"
#include "jobs/triggers/event.h"
#include "jobs/triggers/event_filter.h"
#include "jobs/triggers/positions.h"
#include "model/item_codec.h"
#include "model/json.h"

namespace ringleader::triggers {
namespace {

data::v1::ChangeRecord RecordWith(const std::string& item) {
  data::v1::ChangeRecord record;
  record.set_sequence(7);
  record.set_key(model::EncodeItem(*model::ItemFromPlainJson(R"({"id": "a"})")));
  record.set_new_item(model::EncodeItem(*model::ItemFromPlainJson(item)));
  return record;
}

absl::StatusOr<EventFilter> FilterOf(const std::string& pattern) {
  google::protobuf::RepeatedPtrField<std::string> patterns;
  *patterns.Add() = pattern;
  return EventFilter::Parse(patterns);
}

bool PatternMatches(const std::string& pattern, const data::v1::ChangeRecord& record) {
  return FilterOf(pattern).value().Matches(LambdaOrigin({}), record).value();
}

TEST(EventFilterTest, EachOperatorSelectsByTheNewImage) {
  const data::v1::ChangeRecord record = RecordWith(R"({"name": "Ada.png", "n": 12, "on": true,
      "none": null, "tags": {"$stringSet": ["x", "y"]}, "list": [1, "z"], "map": {"k": "v"},
      "bytes": {"$binary": "AAE="}, "a": 1, "a.b": "c"})");
  const std::vector<std::pair<std::string, bool>> cases = {
      {R"("name": {"S": ["Bob", "Ada.png"]})", true},
      {R"("name": {"S": ["ada.png"]})", false},
      {R"("name": {"S": [{"equals-ignore-case": "ADA.PNG"}]})", true},
      {R"("name": {"S": [{"prefix": "Ad"}]})", true},
      {R"("name": {"S": [{"prefix": "png"}]})", false},
      {R"("name": {"S": [{"suffix": "png"}]})", true},
      {R"("name": {"S": [{"anything-but": ["Ada.png"]}]})", false},
      {R"("name": {"S": [{"anything-but": "Bob"}]})", true},
      {R"("name": {"S": [{"anything-but": {"prefix": "A"}}]})", false},
      {R"("other": {"S": [{"anything-but": "Bob"}]})", false},
      {R"("other": {"S": [{"exists": false}]})", true},
      {R"("name": {"S": [{"exists": false}]})", false},
      {R"("name": [{"exists": true}])", false},
      {R"("n": {"N": ["12"]})", true},
      {R"("n": {"N": [12]})", false},
      {R"("n": {"N": [{"numeric": [">", 9, "<=", 12]}]})", true},
      {R"("n": {"N": [{"numeric": [">", 9, "<", 12]}]})", false},
      {R"("on": {"BOOL": [true]}, "none": {"NULL": [true]})", true},
      {R"("on": {"BOOL": [true]}, "n": {"N": ["1"]})", false},
      {R"("$or": [{"n": {"N": ["1"]}}, {"on": {"BOOL": [true]}}])", true},
      {R"("$or": [{"n": {"N": ["1"]}}, {"on": {"BOOL": [false]}}])", false},
      {R"("map.M.k.S": ["v"], "list.L.S": ["z"], "a.b.S": ["c"], "a.b": {"S": ["c"]})", true},
      {R"("map.M": {"k.S": ["w"]})", false},
      {R"("map.M.other.S": [{"exists": false}])", true},
      {R"("name.S": [{"exists": false}])", false},
      {R"("tags": {"SS": ["y"]}, "list": {"L": {"S": ["z"]}})", true},
      {R"("map": {"M": {"k": {"S": ["v"]}}}, "bytes": {"B": ["AAE="]})", true},
  };
  for (const auto& [image, matches] : cases) {
    EXPECT_EQ(PatternMatches(R"({"dynamodb": {"NewImage": {)" + image + "}}}", record), matches)
        << image;
  }
}

TEST(EventFilterTest, SelectsExpiriesAndReadsTheDeepestItem) {
  data::v1::ChangeRecord record =
      RecordWith(absl::StrCat(R"({"a":)", std::string(31, '['), "1", std::string(31, ']'), "}"));
  const std::string expiries =
      R"({"userIdentity": {"type": ["Service"], "principalId": ["dynamodb.amazonaws.com"]}})";
  EXPECT_FALSE(PatternMatches(expiries, record));
  record.set_expired(true);
  EXPECT_TRUE(PatternMatches(expiries, record));
}

TEST(EventFilterTest, RefusesMalformedPatterns) {
  for (const char* const pattern :
       {"", "[]", "{}", R"({"a": "b"})", R"({"a": []})", R"({"a": [[1]]})", R"({"$or": [1]})",
        R"({"$or": {"a": [1]}})", R"({"a": [{"prefix": 1}]})", R"({"a": [{"exists": "yes"}]})",
        R"({"a": [{"numeric": ["!=", 1]}]})", R"({"a": [{"anything-but": {"exists": true}}]})"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(FilterOf(pattern).status())) << pattern;
  }
  EXPECT_THAT(std::string(FilterOf(R"({"a": [{"wildcard": "*"}]})").status().message()),
              testing::HasSubstr("wildcard is not supported"));
}

TEST(LambdaEventTest, EndsBeforeItExceedsWhatLambdaAccepts) {
  std::string escapes;
  for (int i = 0; i < 400'000; ++i) escapes += "\\u0001";
  ChangeRecords records;
  for (int i = 0; i < 3; ++i) *records.Add() = RecordWith(R"({"a": ")" + escapes + "\"}");
  const LambdaEvent event = WriteEvent(LambdaOrigin({}), records).value();
  EXPECT_EQ(event.records, 2);
  EXPECT_EQ(model::ItemFromPlainJson(event.json).value().Find("Records")->list().size(), 2);
}

TEST(RegroupTest, EveryGroupStartsAtTheSlowestPositionAndInNoDescendantOfIt) {
  v1::MapUpdate update;
  ASSERT_TRUE(google::protobuf::TextFormat::ParseFromString(R"(
      formation: 1 version: 1 complete: true
      partitions { id: 2 first_token: 200 last_token: 18446744073709551615 }
      partitions { id: 3 first_token: 0 last_token: 99 }
      partitions { id: 4 first_token: 100 last_token: 199 }
      splits { parent: 1 lower: 3 upper: 4 last_table: 9 })",
                                                            &update));
  client::ClusterMap map;
  ASSERT_TRUE(map.Apply(update).ok());
  v1::StoredTrigger trigger;
  ASSERT_TRUE(google::protobuf::TextFormat::ParseFromString(R"(
      definition { parallel_batches: 1 }
      progress { shards { id: 1 next: 5 key_group: 1 } shards { id: 3 next: 90 }
                 shards { id: 4 next: 80 } shards { id: 2 next: 8 }
                 shards { id: 2 next: 6 key_group: 1 } })",
                                                            &trigger));
  ASSERT_TRUE(Regroup(map, trigger).ok());
  // Newer Protobuf puts a marker before the text.
  const std::string text = trigger.progress().ShortDebugString();
  EXPECT_EQ(text.substr(text.find("shards")), "shards { id: 1 next: 5 } shards { id: 2 next: 6 }");
}

}  // namespace
}  // namespace ringleader::triggers
