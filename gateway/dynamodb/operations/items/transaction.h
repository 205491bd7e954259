// The common course of TransactWriteItems, TransactGetItems and ExecuteTransaction.
// RunTransaction sends the actions as one native request, and converts the outcome to DynamoDB's
// cancellation reasons, consumed capacity and item collection metrics. Thread-compatible.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_ITEMS_TRANSACTION_H_
#define RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_ITEMS_TRANSACTION_H_

#include <functional>
#include <string>
#include <vector>

#include "dynamodb/json_writer.h"
#include "gateway/dynamodb/operations/operations.h"

namespace ringleader::dynamodb {

struct TransactionAction {
  std::string table;  // as the caller wrote it: a name or an ARN
  data::v1::Request request = {};
  absl::StatusOr<model::Item> key = model::Item();  // an error cancels the transaction
  model::Item collection = {};  // the partition key, if ItemCollectionMetrics are to be returned
  bool is_insert = false;       // a failed condition means that the item exists
};

// Writes the members of the response other than the capacity and the metrics. A read has one
// result for each action.
using TransactionResults = std::function<absl::Status(const data::v1::Response&, JsonWriter&)>;

// `actions` is not empty, and has only gets or only writes. Returns an error without replying, or
// replies to `call` later.
absl::Status RunTransaction(const CallPtr& call, std::vector<TransactionAction> actions,
                            TransactionResults write_results = nullptr);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_ITEMS_TRANSACTION_H_
