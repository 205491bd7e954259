// The console's read-only view of Redis keys. A request is {"database": N} with one optional
// member:
//
//   "start"  lists the next keys, from the "next" of an earlier response; like SCAN, it needs
//            ringleader:RedisRead on all keys. It lists up to 100, or 1,000 with "isLong": true
//   "key"    returns the beginning of one value; it needs ringleader:RedisRead on that key
//
// Keys, values and positions are in base64, because they may hold any bytes. Thread-safe.
#ifndef RINGLEADER_GATEWAY_CONSOLE_REDIS_KEYS_H_
#define RINGLEADER_GATEWAY_CONSOLE_REDIS_KEYS_H_

#include "gateway/console/call.h"
#include "gateway/workers/worker.h"

namespace ringleader::console {

inline constexpr const char* kRedisRead = "ringleader:RedisRead";

void RunRedisCall(gateway::Worker& worker, const ConsoleCall& call, CallDone done);

}  // namespace ringleader::console

#endif  // RINGLEADER_GATEWAY_CONSOLE_REDIS_KEYS_H_
