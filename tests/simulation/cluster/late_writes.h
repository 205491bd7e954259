// Aimed faults for writes that come late: after a change of leader, a retry or the end of a lease.
// Faults at random times produce these orders of events at most once in hundreds of runs.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_LATE_WRITES_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_LATE_WRITES_H_

#include <string>

#include "absl/status/status.h"
#include "tests/simulation/cluster/cluster_world.h"

namespace ringleader::simulation {

// Each function waits, needs a table with the key "id" in a healthy cluster of one partition, and
// returns what went wrong.

// Sends a write to a leader that was paused while its successor made the condition true. The old
// leader must not answer that the condition has failed.
absl::Status CheckConditionAtDeposedLeader(ClusterWorld& world, const std::string& table);

// Delays a write until its retry has failed the condition and another client has made the
// condition true. The delayed copy must have no effect.
absl::Status CheckCopyAfterFailedCondition(ClusterWorld& world, const std::string& table);

// Blocks the first client, which must have a cache, while it reads one cached item. Then cuts it
// off and writes the item. The client must not return the old value. A random load hides this case,
// because a blocked client releases all its leases at its first miss.
absl::Status CheckWriteAfterBlock(ClusterWorld& world, const std::string& table);

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_LATE_WRITES_H_
