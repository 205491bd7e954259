// The parts of a node's report that the metadata leader keeps, or acts on at once. Pure functions.
#ifndef RINGLEADER_COORDINATOR_CONTROL_NODE_REPORTS_H_
#define RINGLEADER_COORDINATOR_CONTROL_NODE_REPORTS_H_

#include "coordinator/metadata/metadata.h"
#include "coordinator/placement/observations.h"

namespace ringleader::coordinator {

// Returns whether the partition is the child of a split and has not had a leader yet.
bool IsNewChild(const Metadata& metadata, const v1::Partition& partition);

// Returns whether the report lets a split take its next step. The range serves nothing until then.
bool AdvancesSplit(const Metadata& metadata, const v1::ReplicaReport& report);
// Returns whether the map lacks this leader, for which requests may be waiting.
bool HasNewLeader(const Metadata& metadata, const v1::ReplicaReport& report);

// Copies the fields that describe the node, and not its replicas.
void TakeNodeFields(const v1::NodeReport& report, NodeSeen& seen);

// Returns how many of the nodes report that they encrypt their data.
v1::Encryption EncryptionOfNodes(const Metadata& metadata, const Observations& seen);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_CONTROL_NODE_REPORTS_H_
