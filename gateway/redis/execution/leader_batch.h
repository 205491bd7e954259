// Runs jobs that read and write the keys of one partition at its leader, in one trip.
//
// Threads: the executor of one loop.
#ifndef RINGLEADER_GATEWAY_REDIS_EXECUTION_LEADER_BATCH_H_
#define RINGLEADER_GATEWAY_REDIS_EXECUTION_LEADER_BATCH_H_

#include <vector>

#include "gateway/redis/execution/job.h"

namespace ringleader::redis {

// Calls `done`, possibly at once, with true if all jobs have their outcomes, and with false if none
// has run or will run. Errors are those of Store. `jobs` must live until then.
void RunAtLeader(Engine& engine, const std::vector<JobPtr>& jobs, Callback<bool> done);

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_EXECUTION_LEADER_BATCH_H_
