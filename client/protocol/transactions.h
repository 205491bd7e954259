// The rules of transactions that routers and nodes share.
#ifndef RINGLEADER_CLIENT_PROTOCOL_TRANSACTIONS_H_
#define RINGLEADER_CLIENT_PROTOCOL_TRANSACTIONS_H_

#include <cstddef>

#include "absl/status/status.h"
#include "model/table_schema.h"
#include "model/token.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::client {

inline constexpr size_t kRequestTokenBytesMax = 256;

struct TransactionLimits {
  size_t actions_max = 100;
  size_t item_bytes_max = 4 << 20;  // of all items that are written or read, by DynamoDB's count
};

// Returns the limits of a transaction whose first action names `table`.
TransactionLimits LimitsOfTransaction(const model::TableSchema& table);

inline bool IsTransaction(const data::v1::Request& request) {
  return request.has_transact_write() || request.has_transact_get();
}

// Returns the actions of a TransactWrite or the gets of a TransactGet.
const google::protobuf::RepeatedPtrField<data::v1::Request>& ActionsOf(
    const data::v1::Request& request);
google::protobuf::RepeatedPtrField<data::v1::Request>& MutableActionsOf(data::v1::Request& request);

// Checks the request token, and that there are actions and each is of a permitted kind.
absl::Status CheckTransactionShape(const data::v1::Request& request);
absl::Status CheckActionCount(const data::v1::Request& request, const TransactionLimits& limits);
absl::Status CheckTransactionBytes(size_t item_bytes, const TransactionLimits& limits);

// Returns the token of the partition that coordinates a TransactWrite. It must be the same for all
// requests with one request token, whatever their items are.
model::Token HomeToken(const data::v1::TransactWrite& transaction, model::Token first_item);

// Gives `response` the error and the message of a cancellation for the reasons in its results.
void MarkCanceled(data::v1::Response* response);

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_PROTOCOL_TRANSACTIONS_H_
