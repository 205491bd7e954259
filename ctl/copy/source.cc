#include "ctl/copy/source.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "jobs/records/json_outline.h"
#include "model/item_codec.h"
#include "model/json.h"
#include "ringleader/error.h"

namespace ringleader::ctl {
namespace {

constexpr uint64_t kSourceResponseBytesMax = 64 << 20;
constexpr int kSourcePauseStepsMax = 6;

std::string ExceptionMark(absl::string_view exception) {
  return absl::StrCat(": ", exception, ": ");
}

absl::Status SourceRefusal(absl::string_view operation, const AwsResponse& response) {
  const std::string type = JsonTextAt(response.body, "__type");
  const std::string message =
      type.empty() ? response.body
                   : JsonTextAt(response.body, "message") + JsonTextAt(response.body, "Message");
  return MakeError(
      ErrorKind::kUnavailable,
      absl::StrCat("the source refused ", operation,
                   ExceptionMark(type.empty() ? absl::StrCat("status ", response.status)
                                              : type.substr(type.find('#') + 1)),
                   model::Readable(message.substr(0, 300))));
}

}  // namespace

absl::string_view JsonAt(absl::string_view object, absl::string_view name) {
  const absl::string_view value = records::FindMember(records::JsonMembers(object), name);
  return value == "null" ? absl::string_view() : value;
}

std::string JsonTextAt(absl::string_view object, absl::string_view name) {
  const auto value = model::ValueFromJson(absl::StrCat("{\"S\":", JsonAt(object, name), "}"));
  return value.ok() ? value->string() : "";
}

double JsonNumberAt(absl::string_view object, absl::string_view name) {
  double number = 0;
  return absl::SimpleAtod(JsonAt(object, name), &number) ? number : 0;
}

std::vector<absl::string_view> JsonListAt(absl::string_view object, absl::string_view name) {
  return records::JsonElements(JsonAt(object, name));
}

std::string JsonTextMember(absl::string_view name, absl::string_view text) {
  std::string json;
  model::AppendJsonString(name, &json);
  json += ':';
  model::AppendJsonString(text, &json);
  return json;
}

absl::StatusOr<std::unique_ptr<CopySource>> CopySource::Open(const std::string& endpoint,
                                                             std::string streams_endpoint,
                                                             std::string table) {
  if (streams_endpoint.empty()) {
    streams_endpoint = absl::StrContains(endpoint, ".amazonaws.com")
                           ? absl::StrReplaceAll(endpoint, {{"//dynamodb.", "//streams.dynamodb."}})
                           : endpoint;
  }
  bool has_own_keys = false;
  for (const char* name : {"ACCESS_KEY_ID", "PROFILE", "SHARED_CREDENTIALS_FILE", "CONFIG_FILE"})
    has_own_keys |= !EnvironmentValue(absl::StrCat("SOURCE_AWS_", name)).empty();
  const char* const prefix = has_own_keys ? "SOURCE_AWS_" : "AWS_";
  auto tables = AwsClient::Create(endpoint, "dynamodb", prefix);
  if (!tables.ok()) return MakeError(ErrorKind::kValidation, tables.status().message());
  auto streams = AwsClient::Create(streams_endpoint, "dynamodb", prefix);
  if (!streams.ok()) return MakeError(ErrorKind::kValidation, streams.status().message());
  std::unique_ptr<CopySource> source(new CopySource());
  source->tables_ = *std::move(tables);
  source->streams_ = *std::move(streams);
  source->table_ = std::move(table);
  return source;
}

bool CopySource::Is(const absl::Status& status, absl::string_view exception) {
  return absl::StrContains(status.message(), ExceptionMark(exception));
}

absl::StatusOr<std::string> CopySource::Call(absl::string_view operation,
                                             absl::string_view members) {
  const bool is_of_stream =
      operation == "DescribeStream" || operation == "GetShardIterator" || operation == "GetRecords";
  const std::string body = absl::StrCat("{", members, "}");
  const AwsRequest request{
      .method = "POST",
      .headers = {"Content-Type: application/x-amz-json-1.0",
                  absl::StrCat("X-Amz-Target: DynamoDB", is_of_stream ? "Streams" : "",
                               "_20120810.", operation)},
      .body = body,
      .response_bytes_max = kSourceResponseBytesMax};
  const Instant began = SystemClock().Now();
  for (int attempt = 1;; ++attempt) {
    absl::StatusOr<AwsResponse> response = (is_of_stream ? streams_ : tables_)->Send(request);
    if (response.ok() && response->status == 200) {
      // A malformed page must not pass for an empty one.
      if (!absl::StartsWith(response->body, "{") || !records::JsonValueLength(response->body))
        return MakeError(ErrorKind::kInternal,
                         absl::StrCat("the source's answer to ", operation, " is not JSON"));
      has_answered_ = true;
      return std::move(response->body);
    }
    absl::Status failure = response.ok()
                               ? SourceRefusal(operation, *response)
                               : MakeError(ErrorKind::kUnavailable, response.status().message());
    const bool is_outage =
        response.ok() ? response->IsTransient() : absl::IsUnavailable(response.status());
    const bool is_throttled = Is(failure, "ThrottlingException") ||
                              Is(failure, "ProvisionedThroughputExceededException") ||
                              Is(failure, "LimitExceededException") ||
                              Is(failure, "RequestLimitExceeded");
    if (!(is_throttled || (is_outage && has_answered_)) ||
        WaiterElapsed(began, SystemClock().Now()) > kCopyOutageMax) {
      return failure;
    }
    WaitBeforeAttempt(std::min(attempt, kSourcePauseStepsMax));
  }
}

absl::StatusOr<std::string> CopySource::CallTable(absl::string_view operation,
                                                  absl::string_view members) {
  return Call(operation, absl::StrCat(JsonTextMember("TableName", table_),
                                      members.empty() ? "" : ",", members));
}

}  // namespace ringleader::ctl
