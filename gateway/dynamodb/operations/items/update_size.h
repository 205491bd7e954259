// DynamoDB's limit on what the actions of one UpdateItem write. It applies before the condition,
// and also if the resulting item is small. Transactions and PartiQL do not have it. Thread-safe.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_ITEMS_UPDATE_SIZE_H_
#define RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_ITEMS_UPDATE_SIZE_H_

#include "absl/status/status.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::dynamodb {

// Returns a ValidationError if the targets' paths, every use of a value and a charge for each
// action together exceed the size of an item.
absl::Status CheckAssignedBytes(const data::v1::Expressions& expressions);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_ITEMS_UPDATE_SIZE_H_
