// Builds the first state of a split's child from its sealed parent (node/splits.md). The
// result depends only on the parent's state at the seal, so it is the same on every node.
//
// Threads: the parent's applier. It waits for the disk.
#ifndef RINGLEADER_NODE_PARTITION_STATE_CHILD_STATE_H_
#define RINGLEADER_NODE_PARTITION_STATE_CHILD_STATE_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "node/partition/state/partition_state.h"

namespace ringleader {

struct ChildPlan {
  uint64_t parent = 0;
  model::TokenRange range;
  replication::AppliedState first;  // the position after the seal, and the child's members
};

// Writes the child's store durably into `directory`, which must not exist. Table files are shared
// with the parent by links. UNAVAILABLE: the parent has not applied the seal that the plan names.
absl::Status StageChild(const PartitionState& parent, const StorePlace& place,
                        const ChildPlan& plan, const std::string& directory);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_CHILD_STATE_H_
