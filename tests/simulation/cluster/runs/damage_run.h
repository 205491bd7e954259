// The simulator's run with a bad block on every replica. The other worlds damage only a minority.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_RUNS_DAMAGE_RUN_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_RUNS_DAMAGE_RUN_H_

#include <cstdint>

#include "tests/simulation/run/run_result.h"

namespace ringleader::simulation {

// Damages each replica of a partition in another place, and restarts servers while a user reads and
// writes. No answer may be wrong, and the cluster must repair every item. A log then loses its end,
// and a stream is discarded.
RunResult RunDamagedReplicas(uint64_t seed);

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_RUNS_DAMAGE_RUN_H_
