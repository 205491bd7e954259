#include "node/membership/order_fence.h"

namespace ringleader {

bool MayChangeMembers(const replication::ReplicaView& leader,
                      const coordinator::v1::ChangeMembers& order) {
  if (!leader.serving || leader.configuration_index > leader.commit) return false;
  return leader.configuration.version == order.expected_version();
}

bool MayRebuild(const replication::ReplicaView& replica) {
  return replica.leader.replica != 0 && replica.role != replication::Role::kLeader;
}

}  // namespace ringleader
