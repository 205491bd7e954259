#include "jobs/triggers/event.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "access/identity/catalog.h"
#include "common/base/status.h"
#include "model/item_codec.h"
#include "model/json.h"

namespace ringleader::triggers {
namespace {

std::string SequenceText(uint64_t sequence) {
  return absl::StrCat("1", absl::Dec(sequence, absl::kZeroPad20));
}

absl::Status AppendImages(const data::v1::ChangeRecord& record, std::string& json) {
  size_t bytes = 0;
  for (const auto& [member, encoded] :
       {std::pair{"Keys", &record.key()}, std::pair{"NewImage", &record.new_item()},
        std::pair{"OldImage", &record.old_item()}}) {
    if (encoded->empty()) continue;
    ASSIGN_OR_RETURN(const model::Item item, model::DecodeItem(*encoded));
    bytes += model::ItemBytes(item);
    absl::StrAppend(&json, "\"", member, "\":");
    model::AppendJson(item, &json);
    json += ',';
  }
  absl::StrAppend(&json, R"("SizeBytes":)", bytes);
  return absl::OkStatus();
}

}  // namespace

access::v1::Catalog::Stream CatalogStream(const v1::Stream& stream) {
  access::v1::Catalog::Stream described;
  described.set_id(stream.id());
  described.set_table_id(stream.table_id());
  described.set_table_name(stream.table_name());
  described.set_created_ms(stream.created_ms());
  return described;
}

absl::StatusOr<std::string> LambdaEvent(const v1::Stream& stream, uint64_t shard,
                                        const ChangeRecords& records) {
  std::string source = R"("eventVersion":"1.1","eventSource":"aws:dynamodb",)"
                       R"("awsRegion":"us-east-1","eventSourceARN":)";
  model::AppendJsonString(access::StreamResource(CatalogStream(stream)).Arn(), &source);
  const std::string view(absl::StripPrefix(v1::StreamView_Name(stream.view()), "STREAM_VIEW_"));
  std::string json = R"({"Records":[)";
  for (const data::v1::ChangeRecord& record : records) {
    absl::StrAppend(&json, json.back() == '[' ? "" : ",", R"({"eventID":")",
                    absl::Hex(stream.id(), absl::kZeroPad8), absl::Hex(shard, absl::kZeroPad8),
                    absl::Hex(record.sequence(), absl::kZeroPad16), R"(","eventName":")",
                    absl::StripPrefix(data::v1::ChangeRecord::Kind_Name(record.kind()), "KIND_"),
                    "\",", source);
    if (record.expired())
      json += R"(,"userIdentity":{"type":"Service","principalId":"dynamodb.amazonaws.com"})";
    absl::StrAppend(&json, R"(,"dynamodb":{"ApproximateCreationDateTime":)",
                    record.time_us() / 1'000'000, R"(,"SequenceNumber":")",
                    SequenceText(record.sequence()), R"(","StreamViewType":")", view, "\",");
    RETURN_IF_ERROR(AppendImages(record, json));
    json += "}}";
  }
  return json + "]}";
}

size_t SucceededRecords(const std::string& answer, const std::vector<uint64_t>& sequences) {
  const absl::string_view text = absl::StripAsciiWhitespace(answer);
  if (text.empty() || text == "null") return sequences.size();
  const absl::StatusOr<model::Item> response = model::ItemFromPlainJson(text);
  if (!response.ok()) return 0;
  const model::AttributeValue* const failures = response->Find("batchItemFailures");
  if (failures == nullptr || failures->type() == model::AttributeType::kNull)
    return sequences.size();
  if (!failures->is_list()) return 0;
  size_t succeeded = sequences.size();
  for (const model::AttributeValue& failure : failures->list()) {
    const auto* const name = failure.is_map() ? failure.map().Find("itemIdentifier") : nullptr;
    if (name == nullptr || !name->is_string()) return 0;
    const auto found = std::ranges::find(sequences, name->string(), SequenceText);
    if (found == sequences.end()) return 0;
    succeeded = std::min(succeeded, static_cast<size_t>(found - sequences.begin()));
  }
  return succeeded;
}

}  // namespace ringleader::triggers
