#include "coordinator/health/gateway_targets.h"

#include <algorithm>

#include "common/net/address.h"
#include "coordinator/health/gateway_registry.h"

namespace ringleader::coordinator {

void GatewayTargets::Take(const v1::GatewayReport& report, const Instant& now) {
  const v1::Gateway& gateway = report.gateway();
  if (!ParseAddress(gateway.admin_address()).ok() || IsWildcard(gateway.admin_address())) return;
  if (!targets_.contains(gateway.name())) {
    Prune(now);
    if (targets_.size() >= GatewayRegistry::kGatewaysMax) return;
    targets_[gateway.name()] = {.first_report = now, .may_replace = true};
  }
  Target& target = targets_.at(gateway.name());
  if (target.stopped_incarnation != 0 && target.stopped_incarnation == report.incarnation()) return;
  if (target.admin_address != gateway.admin_address()) Vacate(gateway.admin_address());
  target.admin_address = gateway.admin_address();
  target.last_report = now;
  target.stopped_incarnation = report.stopped() ? report.incarnation() : 0;
}

void GatewayTargets::Copy(const v1::GatewayList& list, const Instant& now) {
  targets_.clear();
  for (const v1::Gateway& gateway : list.gateways())
    targets_[gateway.name()] = {gateway.admin_address(), now, now};
}

v1::GatewayList GatewayTargets::List(const Instant& now) {
  Prune(now);
  v1::GatewayList list;
  for (const auto& [name, target] : targets_) {
    if (target.stopped_incarnation != 0) continue;
    v1::Gateway& listed = *list.add_gateways();
    listed.set_name(name);
    listed.set_admin_address(target.admin_address);
  }
  return list;
}

// A dead gateway must not look alive because another has inherited its IP address. Its own host
// name is then the best guess.
void GatewayTargets::Vacate(const std::string& address) {
  for (auto& [name, target] : targets_) {
    if (target.admin_address == address)
      target.admin_address = name.substr(0, name.rfind(':')) + address.substr(address.rfind(':'));
  }
}

void GatewayTargets::Prune(const Instant& now) {
  const auto is_replaced = [this](const Target& gone) {
    const auto successor = std::ranges::find_if(targets_, [&gone](const auto& each) {
      return each.second.may_replace && each.second.stopped_incarnation == 0 &&
             each.second.first_report.raw > gone.last_report.raw;
    });
    if (successor != targets_.end()) successor->second.may_replace = false;
    return successor != targets_.end();
  };
  std::erase_if(targets_, [&](const auto& each) {
    const Duration age = WaiterElapsed(each.second.last_report, now);
    if (age < GatewayRegistry::kUnresponsiveAfter) return false;
    return each.second.stopped_incarnation != 0 || age >= kExpectedFor || is_replaced(each.second);
  });
}

}  // namespace ringleader::coordinator
