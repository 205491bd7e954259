// The simulator's run in which most requests are parked for the disk.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_RUNS_DISK_RUN_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_RUNS_DISK_RUN_H_

#include <cstdint>

#include "tests/simulation/run/run_result.h"

namespace ringleader::simulation {

// Sends overlapping requests for a few items while loads take long and leaders change. The writes
// of an item must keep their order, every answer must be right, and no replica may count as
// damaged.
RunResult RunParkedRequests(uint64_t seed);

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_RUNS_DISK_RUN_H_
