// Fills the disks of all nodes while transactions hold locks, and keeps them full. The faults of
// the other worlds fill one disk at a time and empty it before anything is checked, so a lock that
// waits for room goes unnoticed there.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_RUNS_FULL_DISKS_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_RUNS_FULL_DISKS_H_

#include "tests/simulation/cluster/cluster_world.h"

namespace ringleader::simulation {

// Checks that writes which grow are refused, that all items can be read, and that the table can be
// deleted. While a quarter of the reserve is left, the index must catch up and items must be
// removable too. The cluster must be healthy, and its disks stay full. Waits.
absl::Status CheckFullDisks(ClusterWorld& world, Random random);

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_RUNS_FULL_DISKS_H_
