#include "ctl/copy/source.h"

#include <simdjson.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "common/base/status.h"
#include "common/http/url_prefixes.h"
#include "jobs/formats/json_outline.h"
#include "model/item_codec.h"
#include "model/json.h"
#include "ringleader/error.h"

namespace ringleader::ctl {
namespace {

constexpr uint64_t kSourceResponseBytesMax = 64 << 20;
constexpr int kSourcePauseStepsMax = 6;
constexpr double kBatchGetKeysMax = 100;
// The header Date has whole seconds, so a smaller difference of the clocks cannot be measured.
constexpr double kClockOffsetSecondsMin = 2;

constexpr absl::string_view kSourceRefused = "the source refused ";

std::string ExceptionMark(absl::string_view exception) {
  return absl::StrCat(": ", exception, ": ");
}

absl::Status SourceRefusal(absl::string_view operation, const HttpReply& response) {
  const std::string type = JsonTextAt(response.body, "__type");
  const std::string message =
      type.empty() ? response.body
                   : JsonTextAt(response.body, "message") + JsonTextAt(response.body, "Message");
  return MakeError(
      ErrorKind::kUnavailable,
      absl::StrCat(kSourceRefused, operation,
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
  return JsonText(JsonAt(object, name));
}

std::string JsonText(absl::string_view json) {
  const auto value = model::ValueFromJson(absl::StrCat("{\"S\":", json, "}"));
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

// PrivateLink and FIPS have separate endpoints for streams, and the public one must not replace
// them.
std::string StreamsEndpointOf(const std::string& endpoint) {
  const std::string region = RegionOfEndpoint(endpoint);
  const std::string host = HostOfUrl(endpoint);
  if (region.empty()) return endpoint;
  if (!host.starts_with("dynamodb.") && !absl::StrContains(host, ".ddb.")) return "";
  return host.ends_with(".api.aws") ? absl::StrCat("https://streams-dynamodb.", region, ".api.aws")
                                    : AwsEndpoint("streams.dynamodb", region);
}

absl::StatusOr<std::unique_ptr<SourceEndpoint>> SourceEndpoint::Open(const SourceOptions& options) {
  std::unique_ptr<SourceEndpoint> source(new SourceEndpoint(options.read_rate));
  const auto connect = [&options](const std::string& url) {
    auto client = AwsClient::Create(url, "dynamodb", options.aws);
    if (!client.ok()) client = MakeError(ErrorKind::kValidation, client.status().message());
    return client;
  };
  ASSIGN_OR_RETURN(source->tables_, connect(options.endpoint));
  const std::string streams = options.streams_endpoint.empty() ? StreamsEndpointOf(options.endpoint)
                                                               : options.streams_endpoint;
  if (streams.empty()) return source;
  ASSIGN_OR_RETURN(source->streams_, connect(streams));
  return source;
}

double SourceEndpoint::Now() const {
  return static_cast<double>(SystemClock().WallMicros()) / 1e6 + clock_offset_s_;
}

// A malformed page must not pass for an empty one.
absl::StatusOr<std::string> SourceEndpoint::TakeAnswer(absl::string_view operation,
                                                       HttpReply response) {
  thread_local simdjson::dom::parser parser;
  if (!response.body.starts_with('{') || parser.parse(response.body).error() != simdjson::SUCCESS) {
    return MakeError(ErrorKind::kInternal,
                     absl::StrCat("the source's answer to ", operation, " is not JSON"));
  }
  absl::Time date;
  if (!has_answered_.exchange(true) &&
      absl::ParseTime("%d %b %Y %H:%M:%S GMT", absl::ClippedSubstr(response.Header("date"), 5),
                      &date, nullptr)) {
    const double offset_s = static_cast<double>(absl::ToUnixSeconds(date)) - Now();
    if (std::abs(offset_s) > kClockOffsetSecondsMin) clock_offset_s_ = offset_s;
  }
  return std::move(response.body);
}

bool IsRefusal(const absl::Status& status, absl::string_view exception) {
  return absl::StrContains(status.message(), ExceptionMark(exception));
}

bool IsPassingFailure(const absl::Status& status) {
  const auto is_it = [&status](const char* exception) { return IsRefusal(status, exception); };
  return !status.ok() &&
         (!absl::StartsWith(status.message(), kSourceRefused) ||
          std::ranges::any_of(
              std::array{"ThrottlingException", "ServiceUnavailable", "ServiceUnavailableException",
                         "status 502", "status 503", "status 504"},
              is_it));
}

absl::StatusOr<std::string> SourceEndpoint::Call(absl::string_view operation,
                                                 absl::string_view members, Duration patience) {
  const bool is_of_stream =
      operation == "DescribeStream" || operation == "GetShardIterator" || operation == "GetRecords";
  if (is_of_stream && streams_ == nullptr) {
    return MakeError(ErrorKind::kValidation,
                     "this endpoint has no streams; name their endpoint with --streams-from");
  }
  const std::string body = absl::StrCat("{", members, "}");
  const AwsRequest request{
      .method = "POST",
      .headers = {{"content-type", "application/x-amz-json-1.0"},
                  {"x-amz-target", absl::StrCat("DynamoDB", is_of_stream ? "Streams" : "",
                                                "_20120810.", operation)}},
      .body = body,
      .response_bytes_max = kSourceResponseBytesMax};
  const Instant began = SystemClock().Now();
  for (int attempt = 1;; ++attempt) {
    if (operation == "DescribeStream") listings_.Pay(1);
    absl::StatusOr<HttpReply> response = (is_of_stream ? streams_ : tables_)->Send(request);
    if (response.ok() && response->status == 200)
      return TakeAnswer(operation, *std::move(response));
    absl::Status failure = response.ok()
                               ? SourceRefusal(operation, *response)
                               : MakeError(ErrorKind::kUnavailable, response.status().message());
    const bool is_outage =
        response.ok() ? IsTransientAwsError(*response) : absl::IsUnavailable(response.status());
    // Somebody may be about to write new keys into the profile.
    const bool has_expired = IsRefusal(failure, "ExpiredTokenException");
    const bool is_throttled = IsRefusal(failure, "ThrottlingException") ||
                              IsRefusal(failure, "ProvisionedThroughputExceededException") ||
                              IsRefusal(failure, "LimitExceededException") ||
                              IsRefusal(failure, "RequestLimitExceeded");
    if (!(is_throttled || ((is_outage || has_expired) && has_answered_)) ||
        WaiterElapsed(began, SystemClock().Now()) >= patience) {
      return failure;
    }
    WaitBeforeAttempt(std::min(attempt, kSourcePauseStepsMax));
  }
}

absl::StatusOr<std::string> CopySource::CallTable(absl::string_view operation,
                                                  absl::string_view members, Duration patience) {
  return Call(
      operation,
      absl::StrCat(JsonTextMember("TableName", table_), members.empty() ? "" : ",", members),
      patience);
}

absl::StatusOr<std::vector<std::string>> SourceEndpoint::ListTables() {
  std::vector<std::string> names;
  std::string after;
  do {
    ASSIGN_OR_RETURN(
        const std::string page,
        Call("ListTables", after.empty() ? "" : JsonTextMember("ExclusiveStartTableName", after)));
    for (const absl::string_view name : JsonListAt(page, "TableNames"))
      names.push_back(JsonText(name));
    after = JsonTextAt(page, "LastEvaluatedTableName");
  } while (!after.empty());
  return names;
}

absl::Status CopySource::FetchSome(std::vector<std::string>& keys,
                                   std::vector<model::Item>& items) {
  const bool is_batch = has_batches_;
  const double batch_max =
      reads().rate() > 0 ? std::min(reads().rate(), kBatchGetKeysMax) : kBatchGetKeysMax;
  const size_t count = is_batch ? std::min(keys.size(), static_cast<size_t>(batch_max)) : 1;
  const std::string asked =
      absl::StrJoin(keys.end() - static_cast<ptrdiff_t>(count), keys.end(), ",");
  const absl::StatusOr<std::string> response =
      is_batch
          ? Call("BatchGetItem", absl::StrCat(R"("RequestItems":{")", table_,
                                              R"(":{"ConsistentRead":true,"Keys":[)", asked, "]}}"))
          : CallTable("GetItem", R"("ConsistentRead":true,"Key":)" + asked);
  if (is_batch && (IsRefusal(response.status(), "AccessDeniedException") ||
                   IsRefusal(response.status(), "UnknownOperationException"))) {
    has_batches_ = false;
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(response.status());
  keys.resize(keys.size() - count);
  const auto unprocessed = JsonListAt(JsonAt(JsonAt(*response, "UnprocessedKeys"), table_), "Keys");
  for (const absl::string_view key : unprocessed) keys.emplace_back(key);
  const absl::string_view list = JsonAt(JsonAt(*response, "Responses"), table_);
  if (is_batch && JsonAt(*response, "Responses").empty())
    return MakeError(ErrorKind::kInternal, "the source has sent a batch without Responses");
  std::vector<absl::string_view> found = records::JsonElements(list);
  if (!is_batch && !JsonAt(*response, "Item").empty()) found = {JsonAt(*response, "Item")};
  auto units = static_cast<double>(count);
  for (const absl::string_view json : found) {
    ASSIGN_OR_RETURN(items.emplace_back(), model::ItemFromJson(json));
    units += std::floor(static_cast<double>(model::ItemBytes(items.back())) / kBytesPerReadUnit);
  }
  reads().Pay(units);
  if (!unprocessed.empty()) WaitBeforeAttempt(1);
  return absl::OkStatus();
}

absl::StatusOr<std::vector<model::Item>> CopySource::Fetch(const std::vector<model::Item>& keys) {
  std::vector<std::string> left;
  for (const model::Item& key : keys) model::AppendJson(key, &left.emplace_back());
  std::vector<model::Item> items;
  for (Instant advanced = SystemClock().Now(); !left.empty();) {
    const size_t before = left.size();
    RETURN_IF_ERROR(FetchSome(left, items));
    if (left.size() < before) advanced = SystemClock().Now();
    if (WaiterElapsed(advanced, SystemClock().Now()) > kOutageMax)
      return MakeError(ErrorKind::kThrottled, "the source leaves every key unprocessed");
  }
  return items;
}

}  // namespace ringleader::ctl
