// Builds and reads the staged record of an attempt (node/transactions.md). Pure functions.
#ifndef RINGLEADER_NODE_PARTITION_TRANSACTION_STAGED_RECORDS_H_
#define RINGLEADER_NODE_PARTITION_TRANSACTION_STAGED_RECORDS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "ringleader/data/v1/data.pb.h"
#include "ringleader/node/v1/transaction.pb.h"

namespace ringleader {

// Returns the record from which another leader can log the commit of `request`. `commit` has the
// attempt and its keys.
node::v1::TransactionStep StagedRecordOf(const node::v1::TransactionStep& commit,
                                         const data::v1::Request& request,
                                         const std::string& transaction,
                                         std::optional<uint64_t> digest);

inline bool IsStaged(const node::v1::TransactionStep& record) {
  return record.kind() == node::v1::TransactionStep::KIND_PREPARE;
}

// Returns the step that asks for the locks of all keys of `commit`.
node::v1::TransactionStep InspectionOf(const node::v1::TransactionStep& commit);

enum class Inspected : uint8_t { kUnknown, kAllLocked, kNotAllLocked };

// Reads the responses to that step, and puts the indexes and the time of the locks into `commit`.
Inspected TakeInspection(const std::vector<data::v1::Response>& responses,
                         node::v1::TransactionStep& commit);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_TRANSACTION_STAGED_RECORDS_H_
