// The seeds of the world `sick` that have no fault.
#ifndef RINGLEADER_TESTS_SIMULATION_SICK_CALM_RUN_H_
#define RINGLEADER_TESTS_SIMULATION_SICK_CALM_RUN_H_

#include "tests/simulation/gateways/gateway_run.h"

namespace ringleader::simulation {

enum class Strain : uint8_t { kEvenOverload, kUnevenZones, kRollingRestart, kStalledFollowers };
inline constexpr size_t kStrains = 4;

// Puts the servers into three zones, whose distances differ by up to three times. The strain
// kUnevenZones needs this before the cluster forms.
void SeparateZones(GatewayRun& run, Random& random);

// Puts the cluster under the strain. Any alarm, warning or change of a leader that the strain does
// not explain is a violation. It waits, so no event may call it.
void RunUnderStrain(GatewayRun& run, Strain strain, Random& random);

// Waits until no node leads two partitions more than another. Returns false if that takes longer
// than `within`.
bool AwaitEvenLeaders(ClusterWorld& world, Duration within);

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_SICK_CALM_RUN_H_
