// The choice of the server for an attempt, and what the router learns about that server from it.
#include <utility>
#include <vector>

#include "client/routing/coordinator_order.h"
#include "client/routing/router.h"
#include "client/routing/router_operation.h"
#include "common/probes/rare_branches.h"

namespace ringleader::client {

std::optional<Router::Target> Router::PickTarget(Operation& operation) {
  const coordinator::v1::Partition& partition = *map_.FindPartition(operation.partition);
  Target target{.leader = map_.LeaderOf(partition, Now())};
  if (options_.route != RouteMode::kCoordinators) {
    const bool is_eventual = operation.consistency() == data::v1::CONSISTENCY_EVENTUAL;
    target.address = target.leader.address;
    if (is_eventual) {
      const size_t which = random_.Next();
      target.address = PickReplica(partition, which, /*skips_avoided=*/true);
      if (target.address.empty()) target.address = PickReplica(partition, which);
    }
    const bool is_direct = options_.route == RouteMode::kDirect;
    if (!target.address.empty() && (is_direct || !IsLeftAlone(target.address))) return target;
    if (is_direct) {
      target.address = PickReplica(partition, static_cast<size_t>(operation.tries_at_replicas++));
      if (target.address.empty()) return std::nullopt;
      return target;
    }
  }
  target.address = PickCoordinator();
  target.is_coordinator = true;
  return target;
}

// Of the partition's replicas on nodes with an address, number `which` modulo their count.
std::string Router::PickReplica(const coordinator::v1::Partition& partition, size_t which,
                                bool skips_avoided) const {
  std::vector<const std::string*> addresses;
  for (const auto& replica : partition.replicas()) {
    const auto* node = map_.FindNode(replica.node());
    if (node == nullptr || node->address().empty()) continue;
    if (!skips_avoided || !destinations_.IsAvoidedForReads(node->address()))
      addresses.push_back(&node->address());
  }
  return addresses.empty() ? std::string() : *addresses[which % addresses.size()];
}

std::string Router::PickCoordinator() const {
  return CoordinatorAfter(coordinator_, options_.coordinators, map_.coordinators());
}

void Router::NoteSilence(Operation& operation, const Channel& channel) {
  const Target& target = operation.target;
  if (target.is_coordinator) return;
  operation.has_failed_detour = channel.address() != target.address;
  if (destinations_.NoteSilence(target.address, channel, operation.last_sent))
    suspect_(target.address);
}

// A replica that is cut off from its leader answers with an empty hint. The read goes to another
// replica once, if there is a promising one.
bool Router::TriesFresherReplica(Operation& operation, data::v1::Response& response) {
  if (operation.consistency() != data::v1::CONSISTENCY_EVENTUAL ||
      operation.target.is_coordinator || response.error() != data::v1::ERROR_NONE)
    return false;
  if (!operation.request.has_scan())
    destinations_.NoteReadTime(operation.target.address, Now() - operation.last_sent);
  if (!response.has_route_hint()) return false;
  response.clear_route_hint();
  destinations_.AvoidForReads(operation.target.address);
  const auto* const partition = map_.FindPartition(operation.partition);
  if (std::exchange(operation.has_met_stale_replica, true) || partition == nullptr ||
      PickReplica(*partition, 0, /*skips_avoided=*/true).empty())
    return false;
  RARE_BRANCH("client: a stale replica is passed over");
  Attempt(operation);
  return true;
}

}  // namespace ringleader::client
