#include "jobs/triggers/kinesis_records.h"

#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "jobs/formats/json_outline.h"
#include "model/json.h"
#include "model/json/writer.h"
#include "model/token.h"

namespace ringleader::triggers {
namespace {

// Kinesis accepts 500 records and 5 MiB in a request.
constexpr int kPutRecordsMax = 500;
constexpr size_t kPutRecordsBytesMax = 5'000'000;

// DynamoDB encodes binary values twice in Kinesis records, and consumers decode them twice.
void EncodeBinaries(model::AttributeValue& value) {
  if (value.is_binary()) {
    value = model::AttributeValue::Binary(absl::Base64Escape(value.binary()));
  } else if (value.type() == model::AttributeType::kBinarySet) {
    std::vector<std::string> encoded;
    for (const std::string& each : value.byte_elements())
      encoded.push_back(absl::Base64Escape(each));
    value = model::AttributeValue::BinarySet(std::move(encoded)).value();
  } else if (value.is_list()) {
    for (model::AttributeValue& each : value.list()) EncodeBinaries(each);
  } else if (value.is_map()) {
    for (const model::Attribute& each : value.map())
      EncodeBinaries(*value.map().FindMutable(each.name));
  }
}

absl::StatusOr<std::string> KinesisData(const v1::TriggerDefinition& trigger,
                                        const dynamodb::RecordOrigin& origin,
                                        const data::v1::ChangeRecord& record) {
  model::JsonWriter json;
  dynamodb::WriteEventName(origin, record, json.Text("awsRegion", origin.region));
  json.Raw("userIdentity", record.expired()
                               ? R"({"principalId":"dynamodb.amazonaws.com","type":"Service"})"
                               : "null");
  json.Text("recordFormat", "application/json").Text("tableName", trigger.table());
  const bool is_precise = trigger.kinesis_microseconds();
  json.Object("dynamodb")
      .Integer("ApproximateCreationDateTime", record.time_us() / (is_precise ? 1 : 1000))
      .Text("ApproximateCreationDateTimePrecision", is_precise ? "MICROSECOND" : "MILLISECOND");
  const auto write = [&json](const char* name, model::Item& item) {
    for (const model::Attribute& each : item) EncodeBinaries(*item.FindMutable(each.name));
    json.Item(name, item);
  };
  ASSIGN_OR_RETURN(const int64_t bytes, dynamodb::VisitImages(record, write));
  return json.Integer("SizeBytes", bytes).End().Text("eventSource", "aws:dynamodb").Finish();
}

}  // namespace

// The ARN selects the account. Servers other than AWS may know only the name.
absl::StatusOr<LambdaEvent> WritePutRecords(const v1::TriggerDefinition& trigger,
                                            const dynamodb::RecordOrigin& origin,
                                            const ChangeRecords& records) {
  const std::string& arn = trigger.kinesis_stream();
  LambdaEvent call;
  model::JsonWriter json;
  json.Text("StreamARN", arn).Text("StreamName", arn.substr(arn.find(":stream/") + 8));
  json.Array("Records");
  for (const data::v1::ChangeRecord& record : records) {
    ASSIGN_OR_RETURN(const std::string payload, KinesisData(trigger, origin, record));
    const std::string encoded = absl::Base64Escape(payload);
    if (call.records > 0 && json.size() + encoded.size() > kPutRecordsBytesMax) break;
    const absl::Hex hash(model::Xxh64(record.key(), 0), absl::kZeroPad16);
    json.Object().Text("PartitionKey", absl::StrCat(hash)).Text("Data", encoded).End();
    if (++call.records == kPutRecordsMax) break;
  }
  call.json = json.Finish();
  return call;
}

std::vector<bool> StoredRecords(const std::string& answer) {
  const absl::StatusOr<model::Item> response = model::ItemFromPlainJson(answer);
  const model::AttributeValue* const results = response.ok() ? response->Find("Records") : nullptr;
  if (results == nullptr || !results->is_list()) return {};
  std::vector<bool> stored;
  for (const model::AttributeValue& result : results->list()) {
    const auto* const sequence = result.is_map() ? result.map().Find("SequenceNumber") : nullptr;
    stored.push_back(sequence != nullptr && sequence->is_string());
  }
  return stored;
}

std::string KinesisErrorCode(const std::string& answer) {
  constexpr size_t kCodeBytesMax = 200;
  const std::vector<records::JsonMember> members = records::JsonMembers(answer);
  absl::string_view code = records::FindMember(members, "__type");
  for (const auto result : records::JsonElements(records::FindMember(members, "Records"))) {
    if (code.substr(0, 1) != "\"")
      code = records::FindMember(records::JsonMembers(result), "ErrorCode");
  }
  return absl::CHexEscape(absl::ClippedSubstr(code, 1, code.size() - 2).substr(0, kCodeBytesMax));
}

}  // namespace ringleader::triggers
