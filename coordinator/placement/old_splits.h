// Decides when the record of a split can end (node/splits.md).
#ifndef RINGLEADER_COORDINATOR_PLACEMENT_OLD_SPLITS_H_
#define RINGLEADER_COORDINATOR_PLACEMENT_OLD_SPLITS_H_

#include <cstdint>
#include <vector>

#include "coordinator/metadata/metadata.h"
#include "coordinator/placement/observations.h"

namespace ringleader::coordinator {

// Returns the parents of some splits from before `before_ms` that nothing needs any more: no stream
// has a shard of the parent, no node can have a replica of it, and both children have had a leader.
// A split goes only after the one that created its parent.
std::vector<uint64_t> FindOldSplits(const Metadata& metadata, const Observations& seen,
                                    int64_t before_ms);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_PLACEMENT_OLD_SPLITS_H_
