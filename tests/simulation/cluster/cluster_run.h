// One seeded run of a whole cluster: its size and options drawn from the seed, a workload and
// faults for a while, then healing, after which everything has to be well: every key is served
// within kServeWithin, health has nothing to say within kHealthyWithin, what was acknowledged is
// there, and all replicas hold the same.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_RUN_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_RUN_H_

#include <cstdint>

#include "tests/simulation/run/run_result.h"

namespace ringleader::simulation {

struct ClusterRunOptions {
  // How far the rates of clocks are from 1, at most; negative: as the seed draws it, within the
  // bound. Everything else is drawn as without it. A broken gate of the client cache then fails the
  // run at its end, so that it shows what comes of it; with `clock_step` as well.
  double clock_spread = -1;
  // What both clocks for durations may gain at once; 0: as the seed draws it.
  Duration clock_step{0};
  // Full load also between faults, which go on for longer; false: as the seed draws it.
  bool is_heavy = false;
  // The replicas and coordinators change, and all coordinators may be lost (cluster_resizes.h).
  bool is_elastic = false;
  // A heavy writer meets slow disks and small budgets (cluster_pressure.h).
  bool has_pressure = false;
  // The cluster forms at a released version, which is raised under faults (cluster_upgrade.h).
  bool upgrades = false;
  // The cluster starts with one partition, and splits by itself for every reason.
  bool grows = false;
};

RunResult RunCluster(uint64_t seed, const ClusterRunOptions& run = {});

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_RUN_H_
