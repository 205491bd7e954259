// A reset after which a region takes writes with a clock that is behind its peers' complete times.
//
// The time of a partition cannot go back in the simulator. The peers' complete times are moved
// ahead instead, as the reports of a lost timeline would have moved them.
#ifndef RINGLEADER_TESTS_SIMULATION_REGIONS_BACKDATED_RESET_H_
#define RINGLEADER_TESTS_SIMULATION_REGIONS_BACKDATED_RESET_H_

#include <set>

#include "tests/simulation/regions/region_world.h"

namespace ringleader::simulation {

// Resets `site`, and checks that its repair keeps the new writes and no old item that the peers
// lack. It must keep a copy of each item that it removes. The members must have settled, and no
// fault or workload may run. Waits.
void CheckBackdatedReset(RegionWorld& world, const std::set<size_t>& members, size_t site,
                         Random& random);

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_REGIONS_BACKDATED_RESET_H_
