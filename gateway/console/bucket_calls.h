// The call of the Buckets page. It takes {"TableName", "Prefix", "After"}, and returns the next 50
// live keys in their order, in the form of a Query's response. It needs the permissions of the
// key-value service's Page. While the cluster's version is too old for that, it returns
// {"NeedsScan": true}. Thread-safe.
#ifndef RINGLEADER_GATEWAY_CONSOLE_BUCKET_CALLS_H_
#define RINGLEADER_GATEWAY_CONSOLE_BUCKET_CALLS_H_

#include "gateway/console/call.h"
#include "gateway/key_value/key_value_shard.h"

namespace ringleader::console {

inline constexpr const char* kListBucket = "ListBucket";

void RunListBucket(gateway::KeyValueShard& shard, const ConsoleCall& call, CallDone done);

}  // namespace ringleader::console

#endif  // RINGLEADER_GATEWAY_CONSOLE_BUCKET_CALLS_H_
