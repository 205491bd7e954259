// SiteMap puts the servers of the world `sick` on machines or into zones. A site is one such
// machine or zone. Clients and spare nodes are outside the three sites.
#ifndef RINGLEADER_TESTS_SIMULATION_SICK_SITE_MAP_H_
#define RINGLEADER_TESTS_SIMULATION_SICK_SITE_MAP_H_

#include <vector>

#include "tests/simulation/gateways/gateway_hosts.h"

namespace ringleader::simulation {

class SiteMap {
 public:
  static constexpr size_t kSites = 3;

  // The last gateway, which ProgressLanes does not use, is at the site `victim`.
  SiteMap(const ClusterWorld& world, size_t victim) : world_(world), victim_(victim) {}

  size_t victim() const { return victim_; }
  // Returns the site's coordinator and nodes. It agrees with the nodes' option --zone.
  std::vector<HostId> StoresAt(size_t site) const {
    std::vector<HostId> hosts = NodesAt(site);
    hosts.push_back(CoordinatorAt(site));
    return hosts;
  }
  std::vector<HostId> ServersAt(size_t site) const {
    std::vector<HostId> hosts = StoresAt(site);
    hosts.push_back(GatewayHosts::HostOf((site + 2 * kSites - victim_ - 1) % kSites));
    return hosts;
  }
  std::vector<HostId> NodesAt(size_t site) const {
    std::vector<HostId> hosts;
    for (HostId number = CoordinatorAt(site); number <= static_cast<HostId>(world_.options().nodes);
         number += kSites)
      hosts.push_back(kNodeHosts + number);
    return hosts;
  }
  static HostId CoordinatorAt(size_t site) { return site % kSites + 1; }

 private:
  const ClusterWorld& world_;
  const size_t victim_;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_SICK_SITE_MAP_H_
