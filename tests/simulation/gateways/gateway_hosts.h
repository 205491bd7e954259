// GatewayHosts runs ring-gateway processes beside a simulated cluster. Everything above the sockets
// is production code: the handlers of both protocols, the workers with their caches, the link to
// the coordinators and the readiness. Lua scripts need child processes, so they do not run here.
//
// Not thread-safe. Methods may be called from events. Callbacks run as events of their own.
#ifndef RINGLEADER_TESTS_SIMULATION_GATEWAYS_GATEWAY_HOSTS_H_
#define RINGLEADER_TESTS_SIMULATION_GATEWAYS_GATEWAY_HOSTS_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/http/http_message.h"
#include "tests/simulation/cluster/cluster_world.h"

namespace ringleader::simulation {

inline constexpr HostId kGatewayHosts = 1000;

struct GatewayHostOptions {
  size_t gateways = 2;
  size_t workers = 2;
  uint64_t cache_bytes = 16 << 20;
};

class GatewayHosts {
 public:
  // Starts all gateways. The world outlives them.
  GatewayHosts(ClusterWorld& world, const GatewayHostOptions& options);
  ~GatewayHosts();

  size_t size() const { return processes_.size(); }
  static HostId HostOf(size_t gateway) { return kGatewayHosts + gateway; }
  bool IsUp(size_t gateway) const { return processes_[gateway] != nullptr; }
  // Returns why a load balancer would not use the gateway, or an empty string.
  std::string Trouble(size_t gateway) const;

  // Each of these does nothing if the gateway is not in the state that it needs.
  void Start(size_t gateway);
  void Kill(size_t gateway);
  // Stops as SIGTERM does: the gateway finishes its requests, releases its leases and ends.
  void Stop(size_t gateway);
  void Pause(size_t gateway);
  void Resume(size_t gateway);

  // Sends a request to a running gateway. The response is absent if the gateway ended first.
  void CallDynamoDb(size_t gateway, const std::string& target, std::string body,
                    std::function<void(std::optional<HttpResponse>)> done,
                    HttpHeaders headers = {});
  // Opens a connection and sends commands. `done` gets all bytes that came before it closed. With
  // `received`, which gets the bytes as they come, the client does not close its side.
  void CallRedis(size_t gateway, std::string commands, std::function<void(std::string)> done,
                 std::shared_ptr<std::string> received = nullptr);

  // Returns the number of Redis connections and DynamoDB requests that a Stop has cut off.
  uint64_t cut_off() const { return cut_off_; }

 private:
  struct Process;

  std::vector<CachingProcess> Caches() const;
  void LeaveWhenIdle(size_t gateway, uint64_t start, Duration deadline);

  ClusterWorld& world_;
  const GatewayHostOptions options_;
  Random random_;
  std::vector<std::unique_ptr<SimulatedClock>> clocks_;
  std::vector<std::unique_ptr<Process>> processes_;  // null: the gateway is down
  uint64_t starts_ = 0;
  uint64_t requests_ = 0;
  uint64_t cut_off_ = 0;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_GATEWAYS_GATEWAY_HOSTS_H_
