// Scenes that arrange the rare moments of prefixes and feeds in a calm cluster: the first sort of a
// large bucket, the start of a feed before its history or across a split, and a lease that outlives
// its leader. A failure is a violation of the world.
#ifndef RINGLEADER_TESTS_SIMULATION_KEY_VALUE_PREFIX_SCENES_H_
#define RINGLEADER_TESTS_SIMULATION_KEY_VALUE_PREFIX_SCENES_H_

#include "tests/simulation/cluster/cluster_world.h"

namespace ringleader::simulation {

// Plays one of them.
void PlayPrefixScene(ClusterWorld& world, Random random);

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_KEY_VALUE_PREFIX_SCENES_H_
