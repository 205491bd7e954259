#include "tests/simulation/cluster/cluster_upgrade.h"

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"

namespace ringleader::simulation {

void Upgrade::RestartCoordinators() {
  if (!is_pending()) return;
  ++counts_[absl::StrCat("upgrade: from version ", version_)];
  world_.InstallNewestBuild();
  for (const HostId host : world_.Hosts(MachineKind::kCoordinator)) {
    if (!world_.machine(host).up()) continue;
    world_.Kill(host);
    world_.StartLater(host, std::chrono::milliseconds(50));
    world_.simulation().RunFor(std::chrono::seconds(1));
  }
}

void Upgrade::Step() {
  if (!is_pending()) return;
  ++counts_[RaiseTo(kClusterVersionNewest).ok() ? "upgrade: raised under faults"
                                                : "upgrade: refused, or not known"];
}

bool Upgrade::Settle(std::string* why_not) {
  if (is_pending()) *why_not = RaiseTo(kClusterVersionNewest).ToString();
  return !is_pending();
}

absl::Status Upgrade::RaiseTo(uint32_t version) {
  LogInfo("upgrade: raising the cluster version to ", version);
  coordinator::v1::RaiseVersionRequest request;
  request.set_version(version);
  const auto raised = world_.administration().Administer<coordinator::v1::AdminResponse>(
      "RaiseClusterVersion", request);
  if (raised.ok()) version_ = version;
  return raised.status();
}

}  // namespace ringleader::simulation
