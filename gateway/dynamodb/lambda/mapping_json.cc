#include "gateway/dynamodb/lambda/mapping_json.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/aws/arn.h"
#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/json_writer.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/request/stream_names.h"
#include "model/json.h"

namespace ringleader::dynamodb {
namespace {

using coordinator::v1::TriggerDefinition;
using coordinator::v1::TriggerRequest;

constexpr size_t kMappingBytesMax = 64 << 10;
// Lambda ends a function by itself, at the latest after this time.
constexpr uint32_t kFunctionTimeoutSeconds = 900;

struct MappingNumber {
  absl::string_view parameter;
  const char* field;  // of TriggerDefinition
  int64_t least;      // -1 means that there is no limit
  int64_t most;
  void (TriggerDefinition::*set)(uint32_t);
};
constexpr auto kMappingNumbers = std::to_array<MappingNumber>({
    {"BatchSize", "batch_size", 1, 10'000, &TriggerDefinition::set_batch_size},
    {"MaximumBatchingWindowInSeconds", "batch_window_s", 0, 300,
     &TriggerDefinition::set_batch_window_s},
    {"ParallelizationFactor", "parallel_batches", 1, 10, &TriggerDefinition::set_parallel_batches},
    {"MaximumRetryAttempts", "retries_max", -1, 10'000, &TriggerDefinition::set_retries_max},
    {"MaximumRecordAgeInSeconds", "record_age_max_s", -1, 604'800,
     &TriggerDefinition::set_record_age_max_s},
});

absl::Status MustBe(absl::string_view parameter, absl::string_view what) {
  return ValidationError(absl::StrCat(parameter, " must be ", what));
}

// Infrastructure tools reset the options that they do not use with such values.
bool IsBlankOption(const model::AttributeValue& value) {
  return value.type() == model::AttributeType::kNull ||
         (value.is_string() && value.string().empty()) ||
         (value.is_number() && value.number() == model::Decimal()) ||
         (value.is_list() && value.list().empty()) ||
         (value.is_map() &&
          std::all_of(value.map().begin(), value.map().end(),
                      [](const auto& each) { return IsBlankOption(each.value); }));
}

// Returns the only member that an object may have, or null if the object is blank.
absl::StatusOr<const model::AttributeValue*> OnlyMember(absl::string_view parameter,
                                                        const model::AttributeValue& object,
                                                        absl::string_view member) {
  if (!object.is_map()) return MustBe(parameter, "an object");
  for (const auto& [name, value] : object.map()) {
    if (name != member && !IsBlankOption(value))
      return ValidationError(absl::StrCat("Ringleader does not support ", parameter, ".", name));
  }
  const model::AttributeValue* const found = object.map().Find(member);
  return found == nullptr || IsBlankOption(*found) ? nullptr : found;
}

absl::Status ReadMappingNumber(const MappingNumber& rule, const model::AttributeValue& value,
                               TriggerRequest& request) {
  int64_t number = 0;
  if (!value.is_number() || !absl::SimpleAtoi(value.number().ToString(), &number) ||
      number < rule.least || number > rule.most) {
    return MustBe(rule.parameter, absl::StrCat("an integer from ", rule.least, " to ", rule.most));
  }
  if (rule.parameter == "MaximumRecordAgeInSeconds" && number >= 0 && number < 60)
    return MustBe(rule.parameter, "-1 or at least 60");
  request.add_fields(rule.field);
  if (number >= 0) (request.mutable_trigger()->*rule.set)(static_cast<uint32_t>(number));
  return absl::OkStatus();
}

absl::Status ReadFilterCriteria(const model::AttributeValue& criteria, TriggerRequest& request) {
  request.add_fields("filters");
  ASSIGN_OR_RETURN(const auto* const filters, OnlyMember("FilterCriteria", criteria, "Filters"));
  if (filters == nullptr) return absl::OkStatus();
  if (!filters->is_list()) return MustBe("Filters", "an array");
  for (const model::AttributeValue& filter : filters->list()) {
    ASSIGN_OR_RETURN(const auto* const pattern, OnlyMember("Filter", filter, "Pattern"));
    if (pattern == nullptr || !pattern->is_string()) return MustBe("Pattern", "a JSON text");
    request.mutable_trigger()->add_filters(pattern->string());
  }
  return absl::OkStatus();
}

absl::Status ReadDestination(const model::AttributeValue& config, TriggerRequest& request) {
  request.add_fields("dead_letter_table");
  ASSIGN_OR_RETURN(const auto* const failure, OnlyMember("DestinationConfig", config, "OnFailure"));
  if (failure == nullptr) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto* const arn, OnlyMember("OnFailure", *failure, "Destination"));
  const std::optional<absl::string_view> table =
      arn != nullptr && arn->is_string() ? TableOfArn(arn->string()) : std::nullopt;
  if (!table.has_value() || table->empty())
    return MustBe("DestinationConfig.OnFailure.Destination", "the ARN of a DynamoDB table");
  request.mutable_trigger()->set_dead_letter_table(std::string(*table));
  return absl::OkStatus();
}

// Reads a parameter that both calls have.
absl::Status ReadMappingOption(const std::string& name, const model::AttributeValue& value,
                               TriggerRequest& request) {
  if (value.type() == model::AttributeType::kNull) return absl::OkStatus();
  for (const MappingNumber& rule : kMappingNumbers) {
    if (name == rule.parameter) return ReadMappingNumber(rule, value, request);
  }
  if (name == "FilterCriteria") return ReadFilterCriteria(value, request);
  if (name == "DestinationConfig") return ReadDestination(value, request);
  TriggerDefinition& trigger = *request.mutable_trigger();
  const bool is_flag = value.type() == model::AttributeType::kBool;
  if (name == "Enabled") {
    if (!is_flag) return MustBe(name, "true or false");
    request.set_paused(!value.boolean());
  } else if (name == "BisectBatchOnFunctionError") {
    if (!is_flag) return MustBe(name, "true or false");
    request.add_fields("bisects");
    trigger.set_bisects(value.boolean());
  } else if (name == "FunctionName") {
    if (!value.is_string() || value.string().empty()) return MustBe(name, "a name or an ARN");
    request.add_fields("function");
    request.set_refuses_twin(true);
    trigger.set_function(value.string());
  } else if (name == "FunctionResponseTypes") {
    const auto reports = model::AttributeValue::String("ReportBatchItemFailures");
    if (!IsBlankOption(value) && value != model::AttributeValue::FromList({reports}))
      return MustBe(name, "empty or [\"ReportBatchItemFailures\"]");
    request.add_fields("reports_item_failures");
    trigger.set_reports_item_failures(!IsBlankOption(value));
  } else if (!IsBlankOption(value)) {
    return ValidationError(absl::StrCat("Ringleader does not support ", name, " in this call"));
  }
  return absl::OkStatus();
}

// Reads the parameters that only a creation has, and removes them from `body`.
absl::Status TakeMappingSource(model::Item& body, TriggerRequest& request) {
  const auto text = [&](absl::string_view name) {
    const model::AttributeValue* const value = body.Find(name);
    return value != nullptr && value->is_string() ? value->string() : std::string();
  };
  const absl::StatusOr<StreamName> stream = StreamName::FromArn(text("EventSourceArn"));
  if (!stream.ok() || stream->label.empty())
    return MustBe("EventSourceArn", "the ARN of a DynamoDB stream");
  if (text("FunctionName").empty()) return MustBe("FunctionName", "a name or an ARN");
  request.mutable_trigger()->set_table(stream->table);
  request.mutable_trigger()->set_timeout_s(kFunctionTimeoutSeconds);
  request.set_stream_label(stream->label);
  const std::string position = text("StartingPosition");
  if (position != "LATEST" && position != "TRIM_HORIZON" && position != "AT_TIMESTAMP")
    return MustBe("StartingPosition", "LATEST, TRIM_HORIZON or AT_TIMESTAMP");
  request.mutable_start()->set_oldest(position != "LATEST");
  const model::AttributeValue* const time = body.Find("StartingPositionTimestamp");
  if ((time != nullptr) != (position == "AT_TIMESTAMP"))
    return MustBe("StartingPositionTimestamp", "given with AT_TIMESTAMP, and only then");
  if (time != nullptr) {
    double time_s = 0;
    if (!time->is_number() || !absl::SimpleAtod(time->number().ToString(), &time_s) || time_s < 0 ||
        time_s > 1e11) {
      return MustBe("StartingPositionTimestamp", "a time in seconds since 1970");
    }
    request.mutable_start()->set_time_us(static_cast<int64_t>(time_s * 1e6));
  }
  for (const char* const name : {"EventSourceArn", "StartingPosition", "StartingPositionTimestamp"})
    body.Erase(name);
  return absl::OkStatus();
}

// Lambda's clients have no field for an alarm, so this text carries it.
std::string ProcessingResult(const coordinator::v1::TriggerInfo& info) {
  if (info.state() == "retrying") return "PROBLEM: " + info.progress().last_error();
  if (!info.alarm().empty()) return "PROBLEM: " + info.alarm();
  return info.progress().delivered() == 0 ? "No records processed" : "OK";
}

}  // namespace

absl::StatusOr<TriggerRequest> ReadMapping(absl::string_view body, bool creates) {
  if (body.size() > kMappingBytesMax) return MustBe("The request", "at most 64 KiB long");
  ASSIGN_OR_RETURN(model::Item parameters, model::ItemFromPlainJson(body.empty() ? "{}" : body));
  TriggerRequest request;
  if (creates) RETURN_IF_ERROR(TakeMappingSource(parameters, request));
  for (const auto& [name, value] : parameters)
    RETURN_IF_ERROR(ReadMappingOption(name, value, request));
  return request;
}

std::string FunctionOfArn(absl::string_view text, absl::string_view region) {
  if (!absl::StrContains(text, ":function:")) return std::string(text);
  const std::string start = absl::StrCat("arn:aws:lambda:", region, ":");
  const std::string arn = absl::StrCat(absl::StartsWith(text, "arn:") ? "" : start, text);
  return std::string(absl::StripPrefix(arn, absl::StrCat(start, kAccount, ":function:")));
}

std::string MappingJson(const coordinator::v1::TriggerInfo& info, absl::string_view region,
                        bool is_deleted) {
  const TriggerDefinition& trigger = info.definition();
  JsonWriter json;
  json.Text("UUID", trigger.name());
  json.Text("EventSourceArn",
            StreamName::Of(info.stream().table_name(), info.stream().created_ms()).Arn(region));
  json.Text("FunctionArn", AwsArn::Parse(trigger.function())
                               ? trigger.function()
                               : absl::StrCat("arn:aws:lambda:", region, ":", kAccount,
                                              trigger.url().empty() ? ":function:" : ":url:",
                                              trigger.function(), trigger.url()));
  const int64_t start_us = info.start().time_us();
  const char* const position = info.start().oldest() ? "TRIM_HORIZON" : "LATEST";
  json.Text("StartingPosition", start_us != 0 ? "AT_TIMESTAMP" : position);
  if (start_us != 0) json.Time("StartingPositionTimestamp", start_us / 1000);
  const bool runs = info.state() == "running" || info.state() == "retrying";
  json.Text("State", is_deleted ? "Deleting" : runs ? "Enabled" : "Disabled");
  json.Text("StateTransitionReason", runs || info.paused() ? "User action" : info.alarm());
  json.Text("LastProcessingResult", ProcessingResult(info));
  json.Time("LastModified", info.modified_us() / 1000);
  json.Integer("BatchSize", trigger.batch_size());
  json.Integer("MaximumBatchingWindowInSeconds", trigger.batch_window_s());
  json.Integer("ParallelizationFactor", trigger.parallel_batches());
  json.Integer("MaximumRetryAttempts",
               trigger.has_retries_max() ? int64_t{trigger.retries_max()} : -1);
  json.Integer("MaximumRecordAgeInSeconds",
               trigger.record_age_max_s() != 0 ? int64_t{trigger.record_age_max_s()} : -1);
  json.Boolean("BisectBatchOnFunctionError", trigger.bisects());
  json.Integer("TumblingWindowInSeconds", 0).Array("FunctionResponseTypes");
  if (trigger.reports_item_failures()) json.Text("ReportBatchItemFailures");
  json.End();
  if (!trigger.dead_letter_table().empty()) {
    json.Object("DestinationConfig").Object("OnFailure");
    json.Text("Destination", TableArn(region, trigger.dead_letter_table())).End().End();
  }
  if (!trigger.filters().empty()) json.Object("FilterCriteria").Array("Filters");
  for (const std::string& pattern : trigger.filters()) json.Object().Text("Pattern", pattern).End();
  return json.Finish();
}

}  // namespace ringleader::dynamodb
