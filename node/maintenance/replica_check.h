// CheckReplica reads the table files and the MANIFEST of one open replica past all caches. It
// records the first damaged file in the replica's DamageRecord, and clears that record after a
// complete check without a finding.
#ifndef RINGLEADER_NODE_MAINTENANCE_REPLICA_CHECK_H_
#define RINGLEADER_NODE_MAINTENANCE_REPLICA_CHECK_H_

#include <functional>
#include <string>

#include "node/partition/state/partition_place.h"

namespace ringleader {

// The references must stay valid until the executor and the appliers have stopped.
struct ReplicaCheck {
  enum class Outcome : uint8_t { kIntact, kDamaged, kIncomplete };

  const StorePlace& place;
  Registry& registry;
  Executor& executor;  // reads the files, and runs the callbacks
  ReplicaPointer replica;
  uint64_t after_table = 0;  // table files up to this number are left out
  // Gets each intact file and its number, which is 0 for the MANIFEST. Returns the pause after it.
  std::function<Duration(uint64_t number, uint64_t bytes)> on_file;
  std::function<void(Outcome)> done;
};

void CheckReplica(ReplicaCheck check);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_MAINTENANCE_REPLICA_CHECK_H_
