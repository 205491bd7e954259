// The simulator's run of jobs under a deposed leader. Faults at random times rarely let such a
// leader act after its successor has finished, so this run aims them.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_RUNS_DEPOSED_RUN_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_RUNS_DEPOSED_RUN_H_

#include <cstdint>

#include "tests/simulation/run/run_result.h"

namespace ringleader::simulation {

// Pauses the metadata leader in the middle of several restores, and resumes it after another leader
// has finished the job and a user has changed the table. The old leader must neither undo those
// changes nor report the job as unfinished. Then a continuous backup must survive a deposed
// leader's manifest and a leader's wrong clock, or the run continues with the faults of
// late_writes.h.
RunResult RunDeposedLeaders(uint64_t seed);

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_RUNS_DEPOSED_RUN_H_
