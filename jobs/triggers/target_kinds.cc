#include "jobs/triggers/target_kinds.h"

#include <algorithm>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/aws/arn.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "jobs/triggers/kinesis_records.h"

namespace ringleader::triggers {
namespace {

constexpr size_t kTargetArnBytesMax = 256;

// Returns the name that follows `type` in the ARN.
absl::StatusOr<std::string> NameInArn(const std::string& text, absl::string_view service,
                                      absl::string_view type) {
  const auto is_plain = [](char letter) {
    return absl::ascii_isalnum(letter) || absl::StrContains(":/$._-", letter);
  };
  const AwsArn arn = AwsArn::Parse(text).value_or(AwsArn());
  absl::string_view name = arn.resource;
  if (arn.service == service && !arn.region.empty() && arn.account.size() == 12 &&
      absl::ConsumePrefix(&name, type) && !name.empty() && text.size() <= kTargetArnBytesMax &&
      std::ranges::all_of(text, is_plain)) {
    return std::string(name);
  }
  return absl::InvalidArgumentError(absl::StrCat(
      "the target's ARN must have the form arn:aws:", service, ":REGION:ACCOUNT:", type, "NAME"));
}

absl::Status CheckFunctionName(std::string function) {
  if (AwsArn::Parse(function).has_value()) {
    ASSIGN_OR_RETURN(function, NameInArn(function, "lambda", "function:"));
  }
  const std::vector<std::string> parts = absl::StrSplit(function, absl::MaxSplits(':', 1));
  RETURN_IF_ERROR(CheckPlainName("function", parts[0]));
  if (parts.size() == 1 || parts[1] == "$LATEST") return absl::OkStatus();
  return CheckPlainName("function's version or alias", parts[1]);
}

}  // namespace

absl::Status CheckPlainName(absl::string_view what, const std::string& name) {
  const auto is_plain = [](char letter) {
    return absl::ascii_isalnum(letter) || letter == '-' || letter == '_';
  };
  if (!name.empty() && name.size() <= 64 && std::all_of(name.begin(), name.end(), is_plain))
    return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("the name of a ", what, " must have 1 to 64 letters, digits, - or _"));
}

absl::Status CheckTarget(const v1::TriggerDefinition& trigger) {
  if (trigger.url().empty() && !trigger.secret().empty())
    return absl::InvalidArgumentError("only a trigger with a URL can have a secret");
  if (!trigger.kinesis_stream().empty()) {
    if (!trigger.url().empty() || !trigger.function().empty())
      return absl::InvalidArgumentError("a Kinesis destination cannot have a URL or a function");
    return NameInArn(trigger.kinesis_stream(), "kinesis", "stream/").status();
  }
  if (trigger.url().empty() == trigger.function().empty())
    return absl::InvalidArgumentError("a trigger needs either a URL or a function");
  return trigger.url().empty() ? CheckFunctionName(trigger.function()) : absl::OkStatus();
}

// An ARN is judged by its name alone, so that a Deny of the name holds for every spelling.
access::CopyPart RightsOnTarget(const v1::TriggerDefinition& trigger) {
  if (const auto stream = AwsArn::Parse(trigger.kinesis_stream()))
    return {{"kinesis", stream->resource}, {"kinesis:PutRecords"}};
  std::string path =
      trigger.url().empty() ? "function:" + trigger.function() : "url:" + trigger.url();
  if (const auto function = AwsArn::Parse(trigger.function())) path = function->resource;
  return {{"lambda", path}, {"lambda:InvokeFunction"}};
}

absl::StatusOr<LambdaEvent> WriteCall(const v1::TriggerDefinition& trigger,
                                      const dynamodb::RecordOrigin& origin,
                                      const ChangeRecords& records) {
  return trigger.kinesis_stream().empty() ? WriteEvent(origin, records)
                                          : WritePutRecords(trigger, origin, records);
}

std::vector<bool> AcceptedRecords(const v1::TriggerDefinition& trigger, const std::string& answer,
                                  const ChangeRecords& batch) {
  std::vector<bool> accepted(batch.size(), true);
  if (!trigger.kinesis_stream().empty()) {
    accepted = StoredRecords(answer);
  } else if (trigger.reports_item_failures() && !MUTANT("item-failures-ignored")) {
    accepted.resize(SucceededRecords(answer, batch));
  }
  accepted.resize(batch.size(), false);
  return accepted;
}

std::string PartialFailure(const v1::TriggerDefinition& trigger, const std::string& answer) {
  if (!trigger.kinesis_stream().empty())
    return "Kinesis has not stored some records: " + KinesisErrorCode(answer);
  return "the handler reported a failed record, or its answer is malformed";
}

}  // namespace ringleader::triggers
