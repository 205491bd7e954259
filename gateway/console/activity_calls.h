// The console's calls for its page of activity and its page of caching clients. Thread-safe.
#ifndef RINGLEADER_GATEWAY_CONSOLE_ACTIVITY_CALLS_H_
#define RINGLEADER_GATEWAY_CONSOLE_ACTIVITY_CALLS_H_

#include "gateway/console/call.h"
#include "gateway/workers/worker.h"

namespace ringleader::console {

inline constexpr const char* kDescribeCluster = "ringleader:DescribeCluster";
inline constexpr const char* kDescribeCache = "ringleader:DescribeCache";

// Authorizes the call, sends it to the metadata leader, and hides the keys that the caller may not
// read.
void RunInspect(gateway::Worker& worker, const ConsoleCall& call, CallDone done);
void RunListCacheClients(gateway::Worker& worker, const ConsoleCall& call, CallDone done);

}  // namespace ringleader::console

#endif  // RINGLEADER_GATEWAY_CONSOLE_ACTIVITY_CALLS_H_
