// Divides, wraps and checks the steps of the transaction protocol. Pure functions.
#ifndef RINGLEADER_NODE_PARTITION_TRANSACTION_STEPS_H_
#define RINGLEADER_NODE_PARTITION_TRANSACTION_STEPS_H_

#include <cstdint>
#include <map>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "common/env/clock.h"
#include "model/token.h"
#include "ringleader/node/v1/transaction.pb.h"

namespace ringleader {

// Divides a step by the destination of each key. A step without keys goes to its home.
std::map<uint64_t, node::v1::TransactionStep> SplitStep(
    node::v1::TransactionStep step, absl::FunctionRef<uint64_t(model::Token)> destination);

data::v1::Request RequestOfStep(const node::v1::TransactionStep& step, Duration timeout);

// Returns INVALID_ARGUMENT for a malformed step, and OUT_OF_RANGE if `range` lacks one of its
// tokens.
absl::StatusOr<node::v1::TransactionStep> ParseStep(const data::v1::Internal& internal,
                                                    const model::TokenRange& range);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_TRANSACTION_STEPS_H_
