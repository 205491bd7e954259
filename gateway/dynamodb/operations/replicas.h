// The parts of UpdateTable and DescribeTable that concern global tables.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_REPLICAS_H_
#define RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_REPLICAS_H_

#include <functional>

#include "dynamodb/json_writer.h"
#include "gateway/dynamodb/operations/operations.h"

namespace ringleader::dynamodb {

// Executes an UpdateTable that has ReplicaUpdates or MultiRegionConsistency.
absl::Status UpdateReplicas(const CallPtr& call);

// Refuses to change a table here for a request that is meant for its replica in `region`. Tools
// with one endpoint for all regions send those.
absl::Status CheckSignedRegion(const meta::Table& table, absl::string_view region);

// Serves a request that CheckSignedRegion refuses, and that only turns a setting off. OpenTofu
// sends those for each new replica. Runs `succeed` if the other region confirms that the setting is
// off, and otherwise replies with the refusal.
void SucceedIfOffInReplica(const CallPtr& call, const meta::Table& table,
                           bool (*is_on)(const meta::Table&), std::function<void()> succeed);

// Returns whether the table takes no writes because this region's replica is being removed.
bool IsLeavingReplica(const meta::Table& table);

// Writes nothing for a table without replicas in other regions.
void WriteReplicas(const meta::Table& table, JsonWriter& json);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_REPLICAS_H_
