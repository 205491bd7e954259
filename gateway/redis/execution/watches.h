// Reads the versions that WATCH remembers.
#ifndef RINGLEADER_GATEWAY_REDIS_EXECUTION_WATCHES_H_
#define RINGLEADER_GATEWAY_REDIS_EXECUTION_WATCHES_H_

#include <vector>

#include "gateway/redis/execution/job.h"

namespace ringleader::redis {

// Calls `done` on the gateway's executor, possibly at once. Expired keys and fields are deleted
// first, so that their removal does not count as a change.
void ReadWatches(Engine& engine, std::vector<Key> keys, Callback<Watches> done);

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_EXECUTION_WATCHES_H_
