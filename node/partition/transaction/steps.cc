#include "node/partition/transaction/steps.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "model/codec/key_codec.h"
#include "node/execution/evaluate.h"
#include "node/storage/transaction_records.h"

namespace ringleader {

using node::v1::TransactionStep;

std::map<uint64_t, TransactionStep> SplitStep(
    TransactionStep step, absl::FunctionRef<uint64_t(model::Token)> destination) {
  TransactionStep rest;
  rest.mutable_keys()->Swap(step.mutable_keys());
  rest.mutable_actions()->Swap(step.mutable_actions());
  std::map<uint64_t, TransactionStep> parts;
  if (rest.keys().empty()) parts.emplace(destination(HomeOfAttempt(step.attempt())), step);
  for (int i = 0; i < rest.keys_size(); ++i) {
    TransactionStep& part =
        parts.try_emplace(destination(model::TokenInKey(rest.keys(i).key())), step).first->second;
    *part.add_keys() = std::move(*rest.mutable_keys(i));
    if (i < rest.actions_size()) *part.add_actions() = std::move(*rest.mutable_actions(i));
  }
  return parts;
}

data::v1::Request RequestOfStep(const TransactionStep& step, Duration timeout) {
  data::v1::Request request;
  request.set_timeout_ms(
      static_cast<uint32_t>(std::max<int64_t>(1, timeout / std::chrono::milliseconds(1))));
  // While a throttled PREPARE was repeated, the attempt would hold its locks elsewhere.
  request.set_is_patient(step.kind() != TransactionStep::KIND_PREPARE);
  request.mutable_internal()->set_token(
      step.keys().empty() ? HomeOfAttempt(step.attempt()) : model::TokenInKey(step.keys(0).key()));
  request.mutable_internal()->set_payload(step.SerializeAsString());
  return request;
}

absl::StatusOr<TransactionStep> ParseStep(const data::v1::Internal& internal,
                                          const model::TokenRange& range) {
  const absl::Status malformed = absl::InvalidArgumentError("malformed step of a transaction");
  TransactionStep step;
  if (!step.ParseFromString(internal.payload()) || step.attempt().size() != kAttemptIdBytes ||
      step.kind() == TransactionStep::KIND_UNSPECIFIED ||
      !TransactionStep::Kind_IsValid(step.kind())) {
    return malformed;
  }
  if (step.kind() == TransactionStep::KIND_RESOLVE) {
    RETURN_IF_ERROR(CheckToken(HomeOfAttempt(step.attempt()), range));
    return step;
  }
  const bool prepares = step.kind() == TransactionStep::KIND_PREPARE;
  if (step.keys().empty() || step.actions_size() != (prepares ? step.keys_size() : 0))
    return malformed;
  for (const node::v1::LockedKey& locked : step.keys()) {
    const std::string& key = locked.key();
    if (key.size() <= model::kKeyPrefixBytes ||
        key.front() != static_cast<char>(model::KeySpace::kItem))
      return malformed;
    RETURN_IF_ERROR(CheckToken(model::TokenInKey(key), range));
  }
  return step;
}

}  // namespace ringleader
