#include "client/protocol/stream_json.h"

#include <utility>

#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "model/item_codec.h"
#include "model/json.h"

namespace ringleader::client {

absl::Status AppendRecordJson(const RecordOrigin& origin, const data::v1::ChangeRecord& record,
                              std::string& json) {
  const bool is_lambda = !origin.lambda_source_arn.empty();
  absl::StrAppend(&json, R"({"eventID":")", absl::Hex(origin.stream, absl::kZeroPad8),
                  absl::Hex(origin.shard, absl::kZeroPad8),
                  absl::Hex(record.sequence(), absl::kZeroPad16), R"(","eventName":")",
                  absl::StripPrefix(data::v1::ChangeRecord::Kind_Name(record.kind()), "KIND_"),
                  R"(","eventVersion":"1.1","eventSource":"aws:dynamodb","awsRegion":)");
  model::AppendJsonString(origin.region, &json);
  if (is_lambda) {
    json += R"(,"eventSourceARN":)";
    model::AppendJsonString(origin.lambda_source_arn, &json);
  }
  if (record.expired()) {
    json += is_lambda
                ? R"(,"userIdentity":{"principalId":"dynamodb.amazonaws.com","type":"Service"})"
                : R"(,"userIdentity":{"PrincipalId":"dynamodb.amazonaws.com","Type":"Service"})";
  }
  absl::StrAppend(&json, R"(,"dynamodb":{"ApproximateCreationDateTime":)",
                  record.time_us() / 1'000'000);
  size_t bytes = 0;
  for (const auto& [member, encoded] :
       {std::pair{"Keys", &record.key()}, std::pair{"NewImage", &record.new_item()},
        std::pair{"OldImage", &record.old_item()}}) {
    if (encoded->empty()) continue;
    ASSIGN_OR_RETURN(const model::Item item, model::DecodeItem(*encoded));
    bytes += model::ItemBytes(item);
    absl::StrAppend(&json, ",\"", member, "\":");
    model::AppendJson(item, &json);
  }
  absl::StrAppend(&json, R"(,"SequenceNumber":")", SequenceNumberText(record.sequence()),
                  R"(","SizeBytes":)", bytes, R"(,"StreamViewType":")", origin.view, "\"}}");
  return absl::OkStatus();
}

}  // namespace ringleader::client
