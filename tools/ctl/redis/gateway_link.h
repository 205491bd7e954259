// Connects to a Redis port of the cluster that the user has named.
#ifndef RINGLEADER_CTL_REDIS_GATEWAY_LINK_H_
#define RINGLEADER_CTL_REDIS_GATEWAY_LINK_H_

#include <string>

#include "ctl/frame/context.h"
#include "ctl/redis/redis_link.h"

namespace ringleader::ctl {

// An empty `url` is the default port of this machine. Refuses a server that is not Ringleader, or
// that belongs to another cluster than the coordinators of `context`. Only a `url` without
// --coordinators needs no coordinator.
absl::StatusOr<RedisLink> OpenRedisGateway(const Context& context, const std::string& url);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_REDIS_GATEWAY_LINK_H_
