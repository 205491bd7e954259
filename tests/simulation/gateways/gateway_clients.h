// GatewayClients sends DynamoDB and Redis requests to simulated gateways, as clients behind a load
// balancer would, and tells from each reply whether the request was executed. A reply that no fault
// explains is a violation. Not thread-safe.
#ifndef RINGLEADER_TESTS_SIMULATION_GATEWAYS_GATEWAY_CLIENTS_H_
#define RINGLEADER_TESTS_SIMULATION_GATEWAYS_GATEWAY_CLIENTS_H_

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "tests/simulation/gateways/gateway_hosts.h"

namespace ringleader::simulation {

struct GatewayReply {
  enum Outcome : uint8_t { kDone, kNotExecuted, kUnknown };

  Outcome outcome = kUnknown;
  std::string text;  // DynamoDB's JSON, or the replies of Redis
  // The DynamoDB numbers, or the integers and strings of the last Redis reply, in their order. A
  // missing Redis key counts as 0.
  std::vector<int64_t> numbers;
  bool has_failed_condition = false;
};

class GatewayClients {
 public:
  using Done = std::function<void(const GatewayReply&)>;
  using Command = std::vector<std::string>;

  GatewayClients(ClusterWorld& world, GatewayHosts& hosts)
      : world_(world), hosts_(hosts), random_(world.simulation().random().Fork()) {}

  // Sends every request to this gateway, whether or not it is ready.
  void Pin(size_t gateway) { pinned_ = gateway; }

  // An error whose text contains `tolerated` counts as not executed.
  void DynamoDb(const std::string& operation, std::string body, Done done,
                const std::string& tolerated = "", HttpHeaders headers = {});
  // The last command decides the outcome.
  void Redis(const std::vector<Command>& commands, Done done);
  // Repeats a request until it is done, for at most a minute. Waits, so no event may call it.
  GatewayReply Insist(const std::function<void(Done)>& send);
  // Creates a table whose key `id` has the type `key_type`, and returns its description once it is
  // active. An empty `stream_view` gives it no stream. It waits too.
  GatewayReply CreateTable(const std::string& name, const std::string& key_type,
                           const std::string& stream_view);

  const std::map<std::string, uint64_t>& counts() const { return counts_; }

 private:
  // Returns a ready gateway. Without one, it refuses the request and returns nothing.
  std::optional<size_t> Choose(const Done& done);
  GatewayReply::Outcome Unexplained(const std::string& request, const std::string& reply);

  ClusterWorld& world_;
  GatewayHosts& hosts_;
  Random random_;
  std::optional<size_t> pinned_;
  std::map<std::string, uint64_t> counts_;
};

std::string RedisRequest(const std::vector<GatewayClients::Command>& commands);
// Returns the text of every JSON member with this name.
std::vector<std::string> JsonTexts(absl::string_view json, absl::string_view name);

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_GATEWAYS_GATEWAY_CLIENTS_H_
