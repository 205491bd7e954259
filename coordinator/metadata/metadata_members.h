// Keeps the metadata group's members what the metadata says: each coordinator's present replica
// votes. A coordinator that lost its data has a new replica, which comes in as a learner, takes its
// predecessor's vote in one joint change, and lets the predecessor be removed. A standby stays a
// learner. A coordinator that leaves becomes a learner first.
#ifndef RINGLEADER_COORDINATOR_METADATA_METADATA_MEMBERS_H_
#define RINGLEADER_COORDINATOR_METADATA_METADATA_MEMBERS_H_

#include <optional>
#include <vector>

#include "coordinator/metadata/metadata.h"
#include "replication/types.h"

namespace ringleader::coordinator {

struct MembersChange {
  std::vector<replication::Member> voters;
  std::vector<replication::Member> learners;
};

// Returns the next change, if one is due. A joint configuration ends by itself. `caught_up` lists
// the replicas that the group can count on; null stands for all.
std::optional<MembersChange> NextMembersChange(
    const Metadata& metadata, const replication::Configuration& current,
    const std::vector<replication::ReplicaId>* caught_up = nullptr);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_METADATA_METADATA_MEMBERS_H_
