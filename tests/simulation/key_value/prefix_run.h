// The world `prefixes`: the entries, watches, pages and feeds of a prefix under faults.
#ifndef RINGLEADER_TESTS_SIMULATION_KEY_VALUE_PREFIX_RUN_H_
#define RINGLEADER_TESTS_SIMULATION_KEY_VALUE_PREFIX_RUN_H_

#include <cstdint>

#include "tests/simulation/run/run_result.h"

namespace ringleader::simulation {

// Runs WriteChains and PrefixCheckers under the faults of `key-value`, and further splits. In some
// runs the bucket is older than the cluster's version, and sorts its keys meanwhile. Then it reads
// the prefix beside writers that never pause.
RunResult RunPrefixes(uint64_t seed);

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_KEY_VALUE_PREFIX_RUN_H_
