#include "dynamodb/stream_json.h"

#include <utility>

#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "model/item_codec.h"

namespace ringleader::dynamodb {

void WriteEventName(const RecordOrigin& origin, const data::v1::ChangeRecord& record,
                    model::JsonWriter& json) {
  json.Text("eventID", absl::StrCat(absl::Hex(origin.stream, absl::kZeroPad8),
                                    absl::Hex(origin.shard, absl::kZeroPad8),
                                    absl::Hex(record.sequence(), absl::kZeroPad16)));
  json.Text("eventName",
            absl::StripPrefix(data::v1::ChangeRecord::Kind_Name(record.kind()), "KIND_"));
}

absl::StatusOr<int64_t> VisitImages(const data::v1::ChangeRecord& record,
                                    absl::FunctionRef<void(const char*, model::Item&)> visit) {
  size_t bytes = 0;
  for (const auto& [member, encoded] :
       {std::pair{"Keys", &record.key()}, std::pair{"NewImage", &record.new_item()},
        std::pair{"OldImage", &record.old_item()}}) {
    if (encoded->empty()) continue;
    ASSIGN_OR_RETURN(model::Item item, model::DecodeItem(*encoded));
    bytes += model::ItemBytes(item);
    visit(member, item);
  }
  return static_cast<int64_t>(bytes);
}

absl::Status AppendRecordJson(const RecordOrigin& origin, const data::v1::ChangeRecord& record,
                              std::string& json) {
  const bool is_lambda = !origin.lambda_source_arn.empty();
  model::JsonWriter event;
  WriteEventName(origin, record, event);
  event.Text("eventVersion", "1.1").Text("eventSource", "aws:dynamodb");
  event.Text("awsRegion", origin.region);
  if (is_lambda) event.Text("eventSourceARN", origin.lambda_source_arn);
  if (record.expired()) {
    event.Object("userIdentity")
        .Text(is_lambda ? "principalId" : "PrincipalId", "dynamodb.amazonaws.com")
        .Text(is_lambda ? "type" : "Type", "Service")
        .End();
  }
  event.Object("dynamodb").Integer("ApproximateCreationDateTime", record.time_us() / 1'000'000);
  const auto write = [&event](const char* name, const model::Item& item) {
    event.Item(name, item);
  };
  ASSIGN_OR_RETURN(const int64_t bytes, VisitImages(record, write));
  event.Text("SequenceNumber", SequenceNumberText(record.sequence())).Integer("SizeBytes", bytes);
  json += event.Text("StreamViewType", origin.view).Finish();
  return absl::OkStatus();
}

}  // namespace ringleader::dynamodb
