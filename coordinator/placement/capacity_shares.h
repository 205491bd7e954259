// Divides the declared capacity of tables and global indexes among the nodes. A pure function.
#ifndef RINGLEADER_COORDINATOR_PLACEMENT_CAPACITY_SHARES_H_
#define RINGLEADER_COORDINATOR_PLACEMENT_CAPACITY_SHARES_H_

#include <cstdint>
#include <map>

#include "coordinator/metadata/metadata.h"
#include "coordinator/placement/observations.h"

namespace ringleader::coordinator {

// Returns the shares of each live node. A tenth of a capacity is divided evenly, so that a node can
// serve a new demand at once, and the rest in proportion to the reported demand. The shares of one
// capacity add up to it.
std::map<uint64_t, v1::CapacityShares> ShareCapacity(const Metadata& metadata,
                                                     const Observations& seen);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_PLACEMENT_CAPACITY_SHARES_H_
