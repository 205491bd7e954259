#include "gateway/data/door_links.h"

#include <set>
#include <utility>

#include "common/net/link_report.h"

namespace ringleader::gateway {

// The probes share the connection of the map's stream, so they reveal when that has gone silent.
DoorLinks::DoorLinks(std::vector<std::string> coordinators, std::string own_address,
                     Network& network, Executor& executor, const Clock& clock, Random random)
    : coordinators_(std::move(coordinators)),
      own_address_(std::move(own_address)),
      probes_({.connection = "map"}, network, executor, clock, random) {
  probes_.Observe([this] {
    coordinator::v1::ProcessState report = ReportLinks(probes_);
    {
      MutexLock lock(mutex_);
      report_.Swap(&report);
    }
    changed_();
  });
}

void DoorLinks::Follow(const client::ClusterMap& map) {
  const std::vector<std::string>& coordinators =
      coordinators_.empty() ? map.coordinators() : coordinators_;
  std::set<std::string> addresses(coordinators.begin(), coordinators.end());
  addresses.erase(own_address_);
  for (const auto& [id, node] : map.nodes()) {
    if (node.state() != coordinator::v1::NODE_STATE_REMOVED) addresses.insert(node.address());
  }
  probes_.SetTargets(addresses);
}

coordinator::v1::ProcessState DoorLinks::report() const {
  MutexLock lock(mutex_);
  return report_;
}

}  // namespace ringleader::gateway
