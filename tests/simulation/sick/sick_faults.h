// The faults of the world `sick`. Each begins once and lasts until the run ends.
#ifndef RINGLEADER_TESTS_SIMULATION_SICK_SICK_FAULTS_H_
#define RINGLEADER_TESTS_SIMULATION_SICK_SICK_FAULTS_H_

#include <functional>
#include <string>
#include <vector>

#include "tests/simulation/sick/site_map.h"

namespace ringleader::simulation {

// What a fault may do, and what the cluster must do about it.
struct SickCase {
  std::string name;
  // The longest time without a success: of an operation on one item, and of any other.
  Duration item_gap_max = std::chrono::seconds(10);
  Duration gap_max = std::chrono::seconds(10);
  Duration metadata_sync_max{0};  // if that disk is slow
  // Health must name one of these hosts. Empty: it need not name any.
  std::vector<HostId> named = {};
  bool has_large_items = false;
  bool ends_slowness = false;      // items are fast again once the sick node leads nothing
  Duration flap_period{0};         // if set, only the first flap may stall writes
  HostId vanished_node = 0;        // no read may wait for it once its successors lead
  HostId yielding_leader = 0;      // it must not lead the metadata any more
  HostId stalled_coordinator = 0;  // it must still serve new tables to its own clients
  // The remaining fields are for the faults of sites.
  std::vector<HostId> sick_nodes = {};  // an operator must be able to stop and replace them
  HostId isolated_coordinator = 0;      // all others must return the status
  bool is_one_link = false;             // every replica must stay current, and in its place
  std::function<void()> end = nullptr;  // if set, the zone is awaited instead of replaced
};

// Returns the number of kinds of fault.
size_t CountSickCases();
// Draws the hosts of a fault, and begins it after `delay`. The cluster must have its leaders.
SickCase PlanSickCase(size_t kind, ClusterWorld& world, const GatewayHosts& gateways,
                      Random& random, Duration delay);

// Likewise for the faults that hit a whole site, or the link between two sites.
size_t CountSiteCases();
SickCase PlanSiteCase(size_t kind, ClusterWorld& world, const SiteMap& sites, Random& random,
                      Duration delay);

// Sets both directions of every link between the two groups.
void SickenBetween(SimulatedNetwork& network, const std::vector<HostId>& some,
                   const std::vector<HostId>& others, LinkSickness sickness);

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_SICK_SICK_FAULTS_H_
