// Resolves the actions of a TransactWrite or TransactGet to tables and storage keys, and builds the
// responses that both kinds share. Pure functions.
#ifndef RINGLEADER_NODE_PARTITION_TRANSACTION_TRANSACTION_PLAN_H_
#define RINGLEADER_NODE_PARTITION_TRANSACTION_TRANSACTION_PLAN_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "client/protocol/transactions.h"
#include "node/execution/table_info.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader {

// Returns the live table that an action names, or null.
using FindActionTable =
    absl::FunctionRef<std::shared_ptr<const TableInfo>(const data::v1::Request&)>;

struct TransactionPlan {
  std::vector<std::shared_ptr<const TableInfo>> tables;  // one for each action
  std::vector<std::string> keys;                         // likewise
  client::TransactionLimits limits;
  std::optional<data::v1::Response> refusal;  // if it is set, the other fields are incomplete
};

// Checks the transaction, makes each action name its table by id, and sets each action's id to its
// place in the transaction.
TransactionPlan PlanTransaction(data::v1::Request& request, FindActionTable find_table);

// Returns bytes that are equal in all requests for one transaction. Returns an empty string if the
// request has no request token, call or write session.
std::string TransactionId(const data::v1::Request& request);

// Returns a hash of the planned actions, which ignores how they were sent.
uint64_t DigestOfActions(const data::v1::TransactWrite& transaction);

// Returns TABLE_NOT_FOUND with one result, whose id tells the router which action is meant.
data::v1::Response TableOfActionNotFound(uint64_t place);
data::v1::Response TransactionConflict();
data::v1::Response ItemChanged();

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_TRANSACTION_TRANSACTION_PLAN_H_
