#include "gateway/settings.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/net/address.h"
#include "common/process/resources.h"

namespace ringleader::gateway {
namespace {

constexpr int kGatewayThreadsMax = 64;

}  // namespace

void GatewaySettings::Define(OptionSet& options, absl::string_view dynamodb_default,
                             absl::string_view redis_default) {
  options.Add({.name = "dynamodb-listen",
               .help = absl::StrCat("The host:port of the DynamoDB API, or none to turn it off",
                                    dynamodb_default, ".")},
              &dynamodb_listen);
  options.Add({.name = "dynamodb-cors-origins",
               .help = "Origins whose web pages may call the DynamoDB API, such as "
                       "https://app.example; * is every origin."},
              &dynamodb_cors_origins);
  options.Add(
      {.name = "gateway-threads",
       .help = "Threads that serve each protocol and route its requests; 0 is one for each core."},
      0, kGatewayThreadsMax, &threads);
  options.Add(
      {.name = "dynamodb-threads",
       .help = "Threads that receive and parse DynamoDB API requests; 0 is --gateway-threads."},
      0, kGatewayThreadsMax, &dynamodb_threads);
  options.Add({.name = "dynamodb-idle",
               .unit = "s",
               .help = "Close a DynamoDB connection after it has been idle for this long. It must "
                       "exceed the idle time of a load balancer."},
              1, 86400, &dynamodb_idle_s);
  options.Add({.name = "dynamodb-connections",
               .help = "The most connections to the DynamoDB API. A further one replaces the one "
                       "that has been idle longest. 0: as many as fit into half of --memory."},
              0, 1'000'000, &dynamodb_connections);
  options.Add({.name = "console-hosts",
               .help = "Host names under which an open cluster serves the web console, besides "
                       "localhost and IP addresses."},
              &console_hosts);
  options.Add(
      {.name = "redis-listen",
       .help = absl::StrCat("The host:port that serves the Redis protocol", redis_default, ".")},
      &redis_listen);
  options.Add(
      {.name = "redis-cluster-address",
       .help = "Also serve Redis clients in cluster mode, and send them to this host:port, such as "
               "that of a load balancer. The word listen stands for --redis-listen."},
      &redis_cluster_address);
  DefineMemoryOption(options, &memory_bytes);
  options.Add({.name = "cache",
               .unit = "bytes",
               .help = "The size of the cache for reads through this process; by default 1/32 of "
                       "the memory, up to 64 MiB. 0 turns it off."},
              0, int64_t{1} << 40, &cache_bytes);
  options.Add(
      {.name = "stop-delay",
       .unit = "s",
       .help = "After SIGTERM, report not ready but keep serving for this long, so that load "
               "balancers stop sending requests."},
      0, 600, &stop_delay_s);
}

size_t GatewaySettings::Threads() const {
  if (threads != 0) return static_cast<size_t>(threads);
  return static_cast<size_t>(std::min(CoresWithin(MemoryBudget(memory_bytes)), kGatewayThreadsMax));
}

uint64_t GatewaySettings::CacheBytes() const {
  if (cache_bytes.has_value()) return static_cast<uint64_t>(*cache_bytes);
  return std::min<uint64_t>(MemoryBudget(memory_bytes) / 32, 64 << 20);
}

GrpcNetworkOptions GatewaySettings::Scale(GrpcNetworkOptions network) const {
  network.server_threads = static_cast<int>((Threads() + 1) / 2);
  network.arriving_bytes_max = std::max<uint64_t>(MemoryBudget(memory_bytes) / 2, 96 << 20);
  return network;
}

absl::Status GatewaySettings::CheckAddresses(std::vector<std::string> others,
                                             const SecuritySettings& security) const {
  for (const std::string& address : {dynamodb_listen, redis_listen}) {
    if (!address.empty() && address != kNoListener) others.push_back(address);
  }
  for (const std::string& address : others) {
    if (IsLoopback(address) || security.may_leave_loopback()) continue;
    return absl::InvalidArgumentError(
        absl::StrCat(address,
                     " is not a loopback address: without authentication and TLS, anyone who "
                     "reaches it controls the cluster. Add --insecure to allow it, or require TLS "
                     "with --secrets."));
  }
  return absl::OkStatus();
}

}  // namespace ringleader::gateway
