// The simulator's run of a global table.
#ifndef RINGLEADER_TESTS_SIMULATION_REGIONS_REGION_RUN_H_
#define RINGLEADER_TESTS_SIMULATION_REGIONS_REGION_RUN_H_

#include <cstdint>

#include "tests/simulation/run/run_result.h"

namespace ringleader::simulation {

// Runs three regions with skewed clocks, cut links, splits and lost processes. One region joins
// under load, and one may leave, or be destroyed and replaced.
RunResult RunRegions(uint64_t seed);

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_REGIONS_REGION_RUN_H_
