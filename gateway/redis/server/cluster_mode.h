// The settings with which the gateways present themselves as one shard of a Redis Cluster.
#ifndef RINGLEADER_GATEWAY_REDIS_SERVER_CLUSTER_MODE_H_
#define RINGLEADER_GATEWAY_REDIS_SERVER_CLUSTER_MODE_H_

#include <functional>
#include <optional>
#include <string>

#include "common/net/address.h"

namespace ringleader::redis {

struct ClusterMode {
  std::optional<HostPort> address;  // that clients are sent to; none: the mode is off
  // Returns whether the gateway can serve requests. Any thread may call it.
  std::function<bool()> is_ready;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SERVER_CLUSTER_MODE_H_
