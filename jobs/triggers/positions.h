// Computes the positions from which a trigger reads. Thread-safe.
#ifndef RINGLEADER_JOBS_TRIGGERS_POSITIONS_H_
#define RINGLEADER_JOBS_TRIGGERS_POSITIONS_H_

#include "client/routing/map.h"
#include "jobs/triggers/target.h"

namespace ringleader::triggers {

// Returns a request that reads the shard from its position.
data::v1::Request ShardRead(const v1::Stream& stream, const v1::TriggerProgress::Shard& shard);

// Gives each shard one position for each key group of the definition. Each starts where the shard's
// slowest group was, so the other groups repeat records. Returns UNAVAILABLE if the map is too old.
absl::Status Regroup(const client::ClusterMap& map, v1::StoredTrigger& trigger);

}  // namespace ringleader::triggers

#endif  // RINGLEADER_JOBS_TRIGGERS_POSITIONS_H_
