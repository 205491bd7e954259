// The simulator's run with copies of data directories. The other worlds never bring one back.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_RUNS_COPIES_RUN_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_RUNS_COPIES_RUN_H_

#include <cstdint>

#include "tests/simulation/run/run_result.h"

namespace ringleader::simulation {

// Runs these scenes in a random order, and checks every item of the original after each:
//
//   - A node starts from an old directory, beside one that has missed the later writes, while no
//     coordinator answers.
//   - The nodes restart or are suspended one by one without coordinators, and must keep serving.
//   - All nodes are suspended without coordinators, and must wait for one.
//   - A copy of all servers starts at other addresses, before or after the original.
RunResult RunCopies(uint64_t seed);

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_RUNS_COPIES_RUN_H_
