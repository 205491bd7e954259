// Describes which coordinators vote, which nodes can stop, and how many failures the cluster
// tolerates. A pure function.
#ifndef RINGLEADER_COORDINATOR_HEALTH_TOLERANCE_H_
#define RINGLEADER_COORDINATOR_HEALTH_TOLERANCE_H_

#include "coordinator/metadata/metadata.h"
#include "coordinator/placement/observations.h"
#include "replication/replica/replica.h"

namespace ringleader::coordinator {

// `group` is the metadata leader's view of the coordinators' group. `status` must list the
// coordinators already. Only a voter that is known to be healthy and current counts.
void AddTolerance(const Metadata& metadata, const Observations& seen,
                  const replication::ReplicaView& group, v1::StatusResponse& status);

// After AddTolerance: a node also must not stop if its process holds a needed coordinator.
void AddSharedProcessObstacles(const Metadata& metadata,
                               const std::map<uint64_t, v1::ProcessState>& coordinators,
                               v1::StatusResponse& status);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_HEALTH_TOLERANCE_H_
