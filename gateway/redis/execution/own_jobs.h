// Runs the commands that the gateway issues itself. They are not subject to access control.
#ifndef RINGLEADER_GATEWAY_REDIS_EXECUTION_OWN_JOBS_H_
#define RINGLEADER_GATEWAY_REDIS_EXECUTION_OWN_JOBS_H_

#include <vector>

#include "gateway/redis/execution/scheduler.h"

namespace ringleader::redis {

// Requires a well-formed command.
Request RequestOf(Arguments arguments);

// Runs the requests atomically. Later, on the scheduler's executor, `done` gets the first reply as
// a number: an integer itself, 1 for OK and 0 for anything else. Any reply that is an error is
// passed as one.
void RunOwnJob(Scheduler& scheduler, int database, std::vector<Request> requests,
               Callback<int64_t> done);

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_EXECUTION_OWN_JOBS_H_
