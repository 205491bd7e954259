// GatewayRegistry holds the newest report of each ring-gateway. The reports are not replicated: a
// new metadata leader starts with none, and has them all after one report period. Not thread-safe.
#ifndef RINGLEADER_COORDINATOR_HEALTH_GATEWAY_REGISTRY_H_
#define RINGLEADER_COORDINATOR_HEALTH_GATEWAY_REGISTRY_H_

#include <cstdint>
#include <map>
#include <string>

#include "common/env/clock.h"
#include "ringleader/coordinator/v1/gateways.pb.h"

namespace ringleader::coordinator {

class GatewayRegistry {
 public:
  static constexpr Duration kUnresponsiveAfter = std::chrono::seconds(10);
  // Gateways come and go by design, so one that died raises no alarm and is forgotten.
  static constexpr Duration kForgottenAfter = std::chrono::seconds(60);
  static constexpr size_t kGatewaysMax = 10'000;

  void Take(v1::GatewayReport report, const Instant& now);
  void Clear() { reports_.clear(); }
  void AddTo(v1::StatusResponse& status, const Instant& now) const;

 private:
  struct Received {
    v1::GatewayReport report;
    Instant time;
  };

  std::map<std::string, Received> reports_;  // by name
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_HEALTH_GATEWAY_REGISTRY_H_
