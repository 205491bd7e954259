// A run in which a clone of a cluster starts at the same addresses on other machines, and shares
// its original's backup location. The clone must leave that location alone until an operator gives
// it to the clone. A clone of which most hosts are older than the last must serve no stale read.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_RUNS_CLONES_RUN_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_RUNS_CLONES_RUN_H_

#include <cstdint>

#include "tests/simulation/run/run_result.h"

namespace ringleader::simulation {

RunResult RunClones(uint64_t seed);

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_RUNS_CLONES_RUN_H_
