// Decides whether the partitions can do without a node. A pure function.
#ifndef RINGLEADER_COORDINATOR_HEALTH_NODE_REMOVAL_H_
#define RINGLEADER_COORDINATOR_HEALTH_NODE_REMOVAL_H_

#include <cstdint>

#include "absl/status/status.h"
#include "coordinator/metadata/metadata.h"
#include "coordinator/placement/observations.h"

namespace ringleader::coordinator {

// Returns OK if every partition keeps a majority of healthy voters without `node`, UNAVAILABLE if
// that depends on voters which may be healthy soon, and FAILED_PRECONDITION otherwise.
absl::Status KeepsMajorities(const Metadata& metadata, const Observations& seen, uint64_t node);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_HEALTH_NODE_REMOVAL_H_
