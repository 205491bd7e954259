// Reads the items of a TransactGet that one partition owns, from its applied state.
#ifndef RINGLEADER_NODE_PARTITION_TRANSACTION_TRANSACTION_READS_H_
#define RINGLEADER_NODE_PARTITION_TRANSACTION_TRANSACTION_READS_H_

#include "node/partition/state/transaction_state.h"
#include "node/partition/transaction/transaction_plan.h"
#include "node/storage/store.h"

namespace ringleader {

// Reads all gets of a planned request. A get with `unchanged` is only compared and returns no item.
// The transaction is canceled if an item has changed or has a write lock. A status that is not OK
// is the store's.
absl::StatusOr<data::v1::Response> ReadTransaction(const data::v1::Request& request,
                                                   const TransactionPlan& plan,
                                                   const TransactionState& transactions,
                                                   Store& store);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_TRANSACTION_TRANSACTION_READS_H_
