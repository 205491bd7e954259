// A run in which faults strike within the few milliseconds of a transaction across partitions,
// which is usually staged (node/transactions.md). It must apply to all its items or to none, once,
// and as its caller was told. At the end of the run, all disks fill up (full_disks.h).
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_RUNS_TRANSACTIONS_RUN_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_RUNS_TRANSACTIONS_RUN_H_

#include <cstdint>

#include "tests/simulation/run/run_result.h"

namespace ringleader::simulation {

RunResult RunStruckTransactions(uint64_t seed);

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_RUNS_TRANSACTIONS_RUN_H_
