// Sends a step of the transaction protocol from a leader to the partitions that it concerns.
#ifndef RINGLEADER_NODE_PARTITION_TRANSACTION_STEP_SENDER_H_
#define RINGLEADER_NODE_PARTITION_TRANSACTION_STEP_SENDER_H_

#include <functional>
#include <vector>

#include "node/partition/transaction/leader_parts.h"
#include "ringleader/node/v1/transaction.pb.h"

namespace ringleader {

using StepResponses = std::function<void(std::vector<data::v1::Response>)>;

// Executes the part of `step` that this partition owns and sends the rest. Calls `done` in a later
// turn with one response for each partition, unless the term has ended.
void SendStep(const LeaderParts& leader, node::v1::TransactionStep step, Duration timeout,
              StepResponses done);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_TRANSACTION_STEP_SENDER_H_
