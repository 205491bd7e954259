// Answers the scans with which gateways measure a Redis database and find keys to evict.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_STATE_REDIS_USAGE_READS_H_
#define RINGLEADER_NODE_PARTITION_STATE_REDIS_USAGE_READS_H_

#include "node/partition/state/admitted_requests.h"

namespace ringleader {

// Bounds the time for which one request occupies the applier.
inline constexpr uint64_t kUsageStepBytes = 2 << 20;

// Serves a scan with counts_redis_keys, as redis.proto describes it. An error is the store's.
absl::StatusOr<data::v1::Response> ReadRedisUsage(const data::v1::Scan& scan,
                                                  const TableInfo& table,
                                                  const ReplicaContext& context);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_REDIS_USAGE_READS_H_
