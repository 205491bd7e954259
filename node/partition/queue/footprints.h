// Predicts the records that a request will read in one partition.
#ifndef RINGLEADER_NODE_PARTITION_QUEUE_FOOTPRINTS_H_
#define RINGLEADER_NODE_PARTITION_QUEUE_FOOTPRINTS_H_

#include "node/partition/state/partition_state.h"
#include "node/storage/reads/footprint.h"

namespace ringleader {

// The request need not be valid.
Footprint FootprintOf(const data::v1::Request& request, const PartitionState& state);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_QUEUE_FOOTPRINTS_H_
