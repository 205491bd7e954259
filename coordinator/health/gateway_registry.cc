#include "coordinator/health/gateway_registry.h"

#include <utility>

namespace ringleader::coordinator {

void GatewayRegistry::Take(v1::GatewayReport report, const Instant& now) {
  const std::string name = report.gateway().name();
  if (const auto known = reports_.find(name); known != reports_.end()) {
    // An earlier report may arrive after the last one, by another coordinator.
    const v1::GatewayReport& before = known->second.report;
    if (before.stopped() && before.incarnation() == report.incarnation()) return;
  } else {
    std::erase_if(reports_, [&now](const auto& each) {
      return WaiterElapsed(each.second.time, now) >= kForgottenAfter;
    });
    if (reports_.size() >= kGatewaysMax) return;
  }
  reports_[name] = {std::move(report), now};
}

void GatewayRegistry::AddTo(v1::StatusResponse& status, const Instant& now) const {
  for (const auto& [name, received] : reports_) {
    const Duration age = WaiterElapsed(received.time, now);
    if (received.report.stopped() || age >= kForgottenAfter) continue;
    v1::Gateway& listed = *status.add_gateways() = received.report.gateway();
    if (age < kUnresponsiveAfter) continue;
    listed.set_state(v1::Gateway::STATE_UNRESPONSIVE);
    listed.clear_trouble();
    listed.clear_connections();
    listed.clear_requests();
  }
}

}  // namespace ringleader::coordinator
