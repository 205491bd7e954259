// Reads all keys of a Ringleader cluster as of one moment, from a snapshot of its databases'
// tables.
#ifndef RINGLEADER_CTL_REDIS_SNAPSHOT_KEYS_H_
#define RINGLEADER_CTL_REDIS_SNAPSHOT_KEYS_H_

#include "ctl/redis/redis_link.h"
#include "ctl/redis/redis_report.h"

namespace ringleader::ctl {

// Calls `visit` once with each key and each of the caller's libraries. A key that cannot be decoded
// goes to the report. If the cluster cannot take a snapshot, it fails unless the keys are idle.
absl::Status ReadRedisSnapshot(RedisLink& link, RedisReport& report,
                               absl::FunctionRef<absl::Status(redis::RdbEntry)> visit);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_REDIS_SNAPSHOT_KEYS_H_
