// The parts of UpdateTable and DescribeTable that concern global tables.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_REPLICAS_H_
#define RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_REPLICAS_H_

#include "gateway/dynamodb/json_writer.h"
#include "gateway/dynamodb/operations/operations.h"

namespace ringleader::dynamodb {

// Executes an UpdateTable that has ReplicaUpdates or MultiRegionConsistency.
absl::Status UpdateReplicas(const CallPtr& call);

// Writes nothing for a table without replicas in other regions.
void WriteReplicas(const meta::Table& table, JsonWriter& json);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_REPLICAS_H_
