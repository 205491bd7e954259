// Upgrade takes a cluster from the last release's version to the newest one, under load and faults.
// All processes run today's code, so it tests the feature gates and not the older programs.
//
// Not thread-safe. Its methods wait, so they are called between events.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_UPGRADE_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_UPGRADE_H_

#include <cstdint>
#include <map>
#include <string>

#include "tests/simulation/cluster/cluster_world.h"

namespace ringleader::simulation {

class Upgrade {
 public:
  // The world outlives the object. If it forms at the newest version, the methods do nothing.
  explicit Upgrade(ClusterWorld& world)
      : world_(world), version_(world.options().coordinator_versions.newest) {}

  bool is_pending() const { return version_ < kClusterVersionNewest; }
  // Restarts the coordinators one by one as the newest build. The cluster keeps its version.
  void RestartCoordinators();
  // Tries once to raise the version.
  void Step();
  // Tries once to raise the version to the newest. Returns true if the cluster has that version.
  bool Settle(std::string* why_not);

  const std::map<std::string, uint64_t>& counts() const { return counts_; }

 private:
  absl::Status RaiseTo(uint32_t version);

  ClusterWorld& world_;
  uint32_t version_;  // the newest that was acknowledged
  std::map<std::string, uint64_t> counts_;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_UPGRADE_H_
