// Executes the Redis commands of a TransactWrite over the leader's overlay. Their effects pass the
// locks, the leases and the write session like the actions of any transaction in one partition.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_TRANSACTION_REDIS_BATCH_H_
#define RINGLEADER_NODE_PARTITION_TRANSACTION_REDIS_BATCH_H_

#include "node/partition/transaction/transaction_participant.h"

namespace ringleader {

// Applies or declines the batch of a planned request. A request that has to wait runs again.
void ExecuteRedisBatch(const LeaderParts& leader, TransactionParticipant& participant,
                       const TransactionPlan& plan, WaitingRequest waiting);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_TRANSACTION_REDIS_BATCH_H_
