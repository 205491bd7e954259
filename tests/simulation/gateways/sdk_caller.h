// SdkCaller makes DynamoDB calls as an AWS SDK does: it names each call, counts its attempts and
// repeats it after an error. Beyond the faults of the world, it loses responses and requests, and
// lets attempts overlap or arrive late. Some calls send an attempt twice, and some count none. Not
// thread-safe.
#ifndef RINGLEADER_TESTS_SIMULATION_GATEWAYS_SDK_CALLER_H_
#define RINGLEADER_TESTS_SIMULATION_GATEWAYS_SDK_CALLER_H_

#include <memory>
#include <string>

#include "tests/simulation/gateways/gateway_clients.h"

namespace ringleader::simulation {

// A call ends with an unknown outcome after this time, and none of its attempts is sent later.
inline constexpr Duration kSdkCallMax = std::chrono::seconds(15);

class SdkCaller {
 public:
  SdkCaller(ClusterWorld& world, GatewayClients& clients)
      : world_(world), clients_(clients), random_(world.simulation().random().Fork()) {}

  // An error whose text contains `retried` is repeated like a throttling error.
  void Call(std::string operation, std::string body, GatewayClients::Done done,
            std::string retried = "");
  // Sends one first attempt with this id, as an SDK whose ids may collide.
  void CallOnce(const std::string& operation, std::string body, uint64_t id,
                GatewayClients::Done done);
  // Returns the number of late attempts that are not answered yet.
  int late() const { return late_; }

 private:
  struct Pending;

  void Attempt(const std::shared_ptr<Pending>& call);
  void AttemptAfter(const std::shared_ptr<Pending>& call, Duration pause_max);
  void Send(const Pending& call, int attempt, GatewayClients::Done done);

  ClusterWorld& world_;
  GatewayClients& clients_;
  Random random_;
  uint64_t last_id_ = 0;
  int late_ = 0;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_GATEWAYS_SDK_CALLER_H_
