#include "gateway/dynamodb/sdk_call.h"

#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/cord.h"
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

}  // namespace

// All gateways must compute the same id, so the formula may not change. The body is part of it,
// because the ids of some SDKs have few random bits. Authorization binds the id to the principal
// once more, with a cryptographic hash.
SdkCall::SdkCall(const HttpRequest& request, absl::string_view body, absl::string_view principal,
                 absl::string_view table_prefix) {
  absl::string_view invocation = request.Header("amz-sdk-invocation-id");
  if (invocation.empty()) invocation = request.Header("aws-sdk-invocation-id");
  if (invocation.empty()) return;
  attempt_ = AttemptOfRequest(request);
  const std::string head = absl::StrCat(principal, "\n", table_prefix, "\n",
                                        request.Header("x-amz-target"), "\n", invocation);
  id_high_ = model::Xxh64(body, model::Xxh64(head, 1));
  id_low_ = model::Xxh64(body, model::Xxh64(head, 2));
}

void SdkCall::Name(data::v1::Request& write) const {
  if (attempt_ == 0) return;
  data::v1::Call& call = *write.mutable_call();
  call.set_id_high(id_high_);
  call.set_id_low(id_low_);
  call.set_attempt(attempt_);
}

// A node's full queue refuses without a receipt, so the gateway holds the write of a retry instead.
void SdkCall::NameInBatch(data::v1::Request& write, size_t position) const {
  if (attempt_ == 0) return;
  Name(write);
  if (!MUTANT("batch-shares-its-id")) write.mutable_call()->set_id_low(id_low_ + position);
  write.mutable_call()->set_refusal_is_final(true);
  if (attempt_ > 1) write.set_is_patient(true);
}

bool SdkCall::LeavesOpen(const absl::Status& error) const {
  switch (TypeOf(error)) {
    case ErrorType::kInternalServerError:
      return attempt_ != 0;
    case ErrorType::kThrottling:
    case ErrorType::kProvisionedThroughputExceeded:
    case ErrorType::kServiceUnavailable:
      return attempt_ > 1 && !error.GetPayload(kFinalRefusalPayload).has_value();
    default:
      return false;
  }
}

void MarkFinal(absl::Status& refusal) { refusal.SetPayload(kFinalRefusalPayload, absl::Cord("1")); }

}  // namespace ringleader::dynamodb
