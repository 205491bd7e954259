// The parameter ResourcePolicy of CreateTable. Thread-safe.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_RESOURCE_POLICIES_H_
#define RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_RESOURCE_POLICIES_H_

#include "gateway/dynamodb/operations/operations.h"

namespace ringleader::dynamodb {

// Checks the call's policy, if it has one, and adds it to the new table's settings. The table
// therefore never exists without it.
absl::Status AddResourcePolicy(const Call& call, meta::CreateTableRequest& create);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_RESOURCE_POLICIES_H_
