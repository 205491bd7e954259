// The web console's server side (docs/operations/console.md). The DynamoDB gateway passes it the
// requests under /console, after it has checked their Host and Origin:
//
//   GET  /console/FILE     the page's files; they hold nothing of the cluster and need no login
//   GET  /console/session  whether calls on this connection must be signed, and the time of day
//   POST /console/session  the caller's ARN; it needs a valid signature and no permission
//   POST /console/cluster  the cluster's state (cluster_json.h); ringleader:DescribeCluster
//   POST /console/redis    Redis keys and values (redis_keys.h)
//   POST /console/METHOD   a call on jobs, schedules or backups (job_calls.h), on triggers
//                          (trigger_calls.h), on regions (region_calls.h), on an item
//                          (item_calls.h) or on a bucket (bucket_calls.h)
//
// Calls over TLS are signed with Signature Version 4 for the service "ringleader". Errors have the
// form of the DynamoDB API. The page uses that API for tables, items and backups.
#ifndef RINGLEADER_GATEWAY_CONSOLE_CONSOLE_H_
#define RINGLEADER_GATEWAY_CONSOLE_CONSOLE_H_

#include "gateway/dynamodb/gateway.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"

namespace ringleader::iam {
class Authenticator;
}  // namespace ringleader::iam

namespace ringleader::console {

// The parts of a process that the console reads. They outlive every call of the handler.
struct Sources {
  gateway::DataDoor& door;
  iam::Authenticator* authenticator = nullptr;  // null in an open cluster
};

// Returns a thread-safe handler.
dynamodb::ConsoleHandler NewHandler(Sources sources);

}  // namespace ringleader::console

#endif  // RINGLEADER_GATEWAY_CONSOLE_CONSOLE_H_
