// Scripted races of the world `key-value`, which its random load would meet too seldom.
#ifndef RINGLEADER_TESTS_SIMULATION_KEY_VALUE_KEY_VALUE_SCENES_H_
#define RINGLEADER_TESTS_SIMULATION_KEY_VALUE_KEY_VALUE_SCENES_H_

#include "tests/simulation/cluster/cluster_world.h"

namespace ringleader::simulation {

// Checks the order of a lock's queue, with dead waiters and a split, and then stopped waits, broken
// locks, concurrent increments, a prefix of several pages, versions, and lifetimes on a slow link.
// It needs a healthy cluster with three clients, which reports a change within `notice_max`.
// Violations go to the world.
void PlayKeyValueScenes(Simulation& simulation, ClusterWorld& world, Random random,
                        Duration notice_max);

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_KEY_VALUE_KEY_VALUE_SCENES_H_
