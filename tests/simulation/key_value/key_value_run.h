// The world `key-value`: buckets, watches and locks under faults.
#ifndef RINGLEADER_TESTS_SIMULATION_KEY_VALUE_KEY_VALUE_RUN_H_
#define RINGLEADER_TESTS_SIMULATION_KEY_VALUE_KEY_VALUE_RUN_H_

#include <cstdint>

#include "tests/simulation/run/run_result.h"

namespace ringleader::simulation {

// Runs KeyValueWorkers while clients and servers are paused, cut off and killed, partitions split
// and clocks step. Then it checks the promised times in the healed cluster, keeps a lock and the
// watches through a rolling restart, and destroys them while the cluster is down.
RunResult RunKeyValue(uint64_t seed);

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_KEY_VALUE_KEY_VALUE_RUN_H_
