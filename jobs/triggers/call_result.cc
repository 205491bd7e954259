#include "jobs/triggers/call_result.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "jobs/formats/json_outline.h"
#include "jobs/triggers/kinesis_records.h"

namespace ringleader::triggers {
namespace {

constexpr size_t kQuotedBytesMax = 200;

std::string QuotedAnswer(absl::string_view text) {
  return absl::CHexEscape(text.substr(0, kQuotedBytesMax));
}

absl::string_view AnswerMember(absl::string_view json, absl::string_view name) {
  return records::FindMember(records::JsonMembers(json), name);
}

// Lambda marks a function's failure with a header. Its runtime interface emulator sends none of
// Lambda's headers, and only the body shows an exception or a timeout (status 200) or a crash
// (502).
bool HasFunctionFailed(const v1::TriggerDefinition& trigger, const HttpReply& reply) {
  if (reply.status / 100 == 2 && reply.headers.contains("x-amz-function-error")) return true;
  const bool is_invocation = !trigger.function().empty() || trigger.url().ends_with("/invocations");
  if (!is_invocation || (reply.status != 200 && reply.status != 502) ||
      reply.headers.contains("x-amz-executed-version") ||
      reply.headers.contains("x-amzn-errortype")) {
    return false;
  }
  const auto has_text = [&reply](absl::string_view name) {
    return AnswerMember(reply.body, name).substr(0, 1) == "\"";
  };
  return reply.body.starts_with("Task timed out after ") || has_text("errorType") ||
         has_text("errorMessage");
}

// Lambda's own statuses, such as for a wrong key or a missing function, say nothing about the
// records. Neither do those of a proxy whose webhook is down.
bool MayBlameRecords(const v1::TriggerDefinition& trigger, int status) {
  if (trigger.url().empty()) return status == 413;
  return status / 100 != 3 && status != 429 && (status < 502 || status > 504);
}

absl::StatusOr<std::string> ResultOfKinesis(HttpReply reply) {
  if (reply.status == 200 && std::ranges::count(StoredRecords(reply.body), true) > 0)
    return std::move(reply.body);
  return absl::UnavailableError(absl::StrCat("Kinesis has not stored a record: HTTP status ",
                                             reply.status, " ", KinesisErrorCode(reply.body)));
}

}  // namespace

absl::StatusOr<std::string> ResultOfCall(const v1::TriggerDefinition& trigger, HttpReply reply) {
  const auto failure = [](bool blames, absl::string_view message) {
    return blames ? absl::UnknownError(message) : absl::UnavailableError(message);
  };
  if (!reply.failure.ok())
    return failure(reply.was_sent && !absl::IsCancelled(reply.failure), reply.failure.message());
  if (!trigger.kinesis_stream().empty()) return ResultOfKinesis(std::move(reply));
  if (HasFunctionFailed(trigger, reply))
    return absl::UnknownError("the function failed: " + QuotedAnswer(reply.body));
  if (reply.status / 100 != 2) {
    return failure(MayBlameRecords(trigger, reply.status),
                   absl::StrCat("HTTP status ", reply.status, ": ",
                                reply.status / 100 == 3 ? "redirects are not followed"
                                                        : QuotedAnswer(reply.body)));
  }
  if (reply.is_truncated && trigger.reports_item_failures())
    return absl::UnknownError("the answer exceeds 6 MiB");
  return std::move(reply.body);
}

}  // namespace ringleader::triggers
