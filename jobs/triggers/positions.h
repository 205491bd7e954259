// Computes the positions from which a trigger reads.
//
// Threads: MoveTo runs on the runtime's executor. The other functions are pure.
#ifndef RINGLEADER_JOBS_TRIGGERS_POSITIONS_H_
#define RINGLEADER_JOBS_TRIGGERS_POSITIONS_H_

#include <set>

#include "client/routing/map.h"
#include "client/routing/reads/stream_follower.h"
#include "jobs/runner/runtime.h"
#include "jobs/triggers/target.h"

namespace ringleader::triggers {

inline client::StreamFollower FollowerOf(const v1::Stream& stream) {
  return {stream.table_id(), stream.id(), /*begins_at_oldest=*/true};
}

// Gives each shard one position for each key group of the definition. Each starts where the shard's
// slowest group was, so the other groups repeat records. Returns UNAVAILABLE if the map is too old.
absl::Status Regroup(const client::ClusterMap& map, v1::StoredTrigger& trigger);

// Moves the positions in these shards to the oldest record, and counts a gap.
void RewindShards(const std::set<uint64_t>& recovered, v1::TriggerProgress& progress);
// Moves the trigger to `start`. If records that it was to deliver have expired, its new positions
// are before them, so that the delivery reports the gap. The map must show the stream.
async::Task<absl::Status> MoveTo(jobs::Runtime& runtime, const v1::TriggerStart& start,
                                 int64_t now_us, v1::StoredTrigger& trigger);

}  // namespace ringleader::triggers

#endif  // RINGLEADER_JOBS_TRIGGERS_POSITIONS_H_
