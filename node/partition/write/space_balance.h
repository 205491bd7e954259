// SpaceBalance decides whether the writes of one request may use the reserve of a full disk. They
// may if they leave their items smaller than before. Such writes cannot go on without end, and they
// include every kind of removal: of an item, an attribute, a lock's holder or a list's element.
//
// Threads: the replica's applier. It costs nothing while the disk has room.
#ifndef RINGLEADER_NODE_PARTITION_WRITE_SPACE_BALANCE_H_
#define RINGLEADER_NODE_PARTITION_WRITE_SPACE_BALANCE_H_

#include <cstdint>

#include "absl/status/status.h"
#include "node/execution/evaluate.h"
#include "node/partition/state/admitted_requests.h"
#include "node/partition/write/write_pipeline.h"

namespace ringleader {

class SpaceBalance {
 public:
  SpaceBalance(AdmittedRequests& requests, WritePipeline& pipeline)
      : requests_(requests), pipeline_(pipeline), has_room_(requests.TakesWrites()) {}

  // Counts a write that is not in the pipeline yet. Fails only if its item cannot be read.
  absl::Status Add(const Evaluation& write);
  // Returns true if the disk can take all counted writes.
  bool Fits() const;

 private:
  AdmittedRequests& requests_;
  WritePipeline& pipeline_;
  const bool has_room_;
  bool has_put_ = false;
  uint64_t old_bytes_ = 0;
  uint64_t new_bytes_ = 0;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_WRITE_SPACE_BALANCE_H_
