#include "gateway/dynamodb/sdk_call.h"

#include <algorithm>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/probes/mutants.h"
#include "dynamodb/errors.h"
#include "model/token.h"

namespace ringleader::dynamodb {
namespace {

constexpr absl::string_view kFinalRefusalPayload = "ringleader.dynamodb/final-refusal";
// An HTTP library or a proxy may have sent this attempt twice.
constexpr uint32_t kSoundFirstAttempt = client::kCollidingFirstAttempt + 1;

// Reads "amz-sdk-request: attempt=2; max=3", or PHP's "aws-sdk-retry: 1/25", which counts from 0.
// Returns 0 without either.
uint32_t AttemptOfRequest(const HttpRequest& request) {
  uint32_t number = 0;
  for (absl::string_view part : absl::StrSplit(request.Header("amz-sdk-request"), ';')) {
    part = absl::StripAsciiWhitespace(part);
    if (absl::ConsumePrefix(&part, "attempt=") && absl::SimpleAtoi(part, &number)) return number;
  }
  const absl::string_view retries = request.Header("aws-sdk-retry");
  return absl::SimpleAtoi(retries.substr(0, retries.find('/')), &number) ? number + 1 : 0;
}

// The SDK for C++ and version 1 of that for Java draw their ids from a generator that a fork or an
// image of the memory duplicates. An id that is too short for a UUID may be a counter.
bool MayCollide(const HttpRequest& request, absl::string_view invocation) {
  constexpr size_t kSoundIdBytesMin = 32;
  const absl::string_view agent = request.Header("user-agent");
  return invocation.size() < kSoundIdBytesMin || absl::StrContains(agent, "aws-sdk-cpp/") ||
         absl::StrContains(agent, "aws-sdk-java/1.") || MUTANT("resent-first-attempt-is-new");
}

}  // namespace

// All gateways must compute the same id, so the formula may not change. The body is part of it,
// because the ids of some SDKs have few random bits. Authorization binds the id to the principal
// once more, with a cryptographic hash.
SdkCall::SdkCall(const HttpRequest& request, absl::string_view body, absl::string_view principal,
                 absl::string_view table_prefix) {
  absl::string_view invocation = request.Header("amz-sdk-invocation-id");
  if (invocation.empty()) invocation = request.Header("aws-sdk-invocation-id");
  if (invocation.empty()) return;
  const uint32_t counted = std::min(AttemptOfRequest(request), client::kUncountedAttempt - 2);
  is_retry_ = counted > 1;
  id_.attempt = counted;
  if (!MayCollide(request, invocation))
    id_.attempt =
        counted == 0 ? client::kUncountedAttempt : client::kCollidingFirstAttempt + counted;
  const std::string head = absl::StrCat(principal, "\n", table_prefix, "\n",
                                        request.Header("x-amz-target"), "\n", invocation);
  id_.high = model::Xxh64(body, model::Xxh64(head, 1));
  id_.low = model::Xxh64(body, model::Xxh64(head, 2));
}

// Only a token recognizes a commit. It would drop the second of two calls whose ids have collided.
void SdkCall::NameTransaction(data::v1::Request& write) const {
  Name(write);
  // A throttled first attempt is reported as canceled, so no copy of it may apply.
  if (id_.attempt == kSoundFirstAttempt && !is_retry_)
    write.mutable_call()->set_refusal_is_final(true);
  if (id_.attempt > client::kCollidingFirstAttempt &&
      write.transact_write().request_token().empty()) {
    write.mutable_transact_write()->set_request_token(
        absl::StrCat("sdk", absl::Hex(id_.high), ":", absl::Hex(id_.low)));
  }
}

// A node's full queue refuses without a receipt, so the gateway holds the write of a retry instead.
void SdkCall::NameInBatch(data::v1::Request& write, size_t position) const {
  if (id_.attempt == 0) return;
  id_.Name(write, MUTANT("batch-shares-its-id") ? 0 : position);
  if (is_retry_ || id_.attempt == kSoundFirstAttempt)
    write.mutable_call()->set_refusal_is_final(true);
  if (is_retry_) write.set_is_patient(true);
}

bool SdkCall::LeavesOpen(const absl::Status& error) const {
  switch (TypeOf(error)) {
    case ErrorType::kInternalServerError:
      return id_.attempt != 0;
    case ErrorType::kThrottling:
    case ErrorType::kProvisionedThroughputExceeded:
    case ErrorType::kServiceUnavailable:
      return is_retry_ && !error.GetPayload(kFinalRefusalPayload).has_value();
    default:
      return false;
  }
}

void MarkFinal(absl::Status& refusal) { refusal.SetPayload(kFinalRefusalPayload, absl::Cord("1")); }

}  // namespace ringleader::dynamodb
