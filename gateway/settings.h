// The options of the DynamoDB and Redis ports, which ring-gateway and ring-coordinator share.
#ifndef RINGLEADER_GATEWAY_SETTINGS_H_
#define RINGLEADER_GATEWAY_SETTINGS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/options/options.h"
#include "common/server/process_security.h"
#include "gateway/dynamodb/local_options.h"

namespace ringleader::gateway {

// The value of an address option that turns its listener off.
inline constexpr absl::string_view kNoListener = "none";

struct GatewaySettings {
  std::string dynamodb_listen;
  std::vector<std::string> dynamodb_cors_origins;
  int64_t threads = 0;
  int64_t dynamodb_threads = 0;
  std::vector<std::string> console_hosts;
  std::string redis_listen;
  std::string redis_cluster_address;
  int64_t memory_bytes = 0;
  std::optional<int64_t> cache_bytes;
  int64_t stop_delay_s = 0;
  bool isolates = false;  // only `ringleader start` has the option
  dynamodb::LocalOptions local;
  int64_t dynamodb_idle_s = 120;
  int64_t dynamodb_connections = 0;

  // The last two arguments end the help of --dynamodb-listen and --redis-listen.
  void Define(OptionSet& options, absl::string_view dynamodb_default,
              absl::string_view redis_default = "; by default it is off");

  // Returns --gateway-threads, or else the number of cores that the process may use.
  size_t Threads() const;
  // Returns --cache-bytes, or else a share of the memory.
  uint64_t CacheBytes() const;
  // Returns `network` with enough threads for the gateway's calls to the nodes.
  GrpcNetworkOptions Scale(GrpcNetworkOptions network) const;
  // Returns an error if an open cluster would listen beyond loopback, on one of `others` or on an
  // address of these settings.
  absl::Status CheckAddresses(std::vector<std::string> others,
                              const SecuritySettings& security) const;
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_SETTINGS_H_
