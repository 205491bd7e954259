// The world `sick` checks the guarantee about the time during a fault (docs/guarantees.md).
#ifndef RINGLEADER_TESTS_SIMULATION_SICK_SICK_RUN_H_
#define RINGLEADER_TESTS_SIMULATION_SICK_SICK_RUN_H_

#include "tests/simulation/run/run_result.h"

namespace ringleader::simulation {

enum class SickLayout : uint8_t {
  kHosts,     // each server has its own host
  kMachines,  // three machines each run a node, a coordinator and a gateway
  kZones,     // three zones each have two nodes, a coordinator and a gateway
};

// Makes one machine or link sick and leaves it so. Every operation must succeed again within the
// bound, and health must name the cause. Some seeds have no fault, but an even overload, zones at
// uneven distances or a rolling restart. These must cause no transfer and no alarm of their own.
RunResult RunSickMachine(uint64_t seed, SickLayout layout = SickLayout::kHosts);

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_SICK_SICK_RUN_H_
