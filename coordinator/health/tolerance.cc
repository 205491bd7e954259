#include "coordinator/health/tolerance.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "coordinator/health/voter_state.h"
#include "coordinator/placement/balancer.h"
#include "replication/raft/configuration.h"

namespace ringleader::coordinator {
namespace {

uint32_t SpareVoters(uint32_t voters, uint32_t healthy) {
  return healthy - std::min(healthy, voters / 2 + 1);
}

bool CanCommit(const NodeSeen& node, uint64_t partition) {
  return !node.IsBehind(partition) && !node.disk_stalled && !node.draining;
}

// Returns the nodes of the voters that are known to be healthy and current.
std::vector<uint64_t> HealthyVoters(const Metadata& metadata, const Observations& seen,
                                    const v1::Partition& partition) {
  std::vector<uint64_t> nodes;
  // Without a leader's report, it is unknown which replicas are current.
  if (uint64_t node = 0; Balancer::LeaderReport(metadata, seen, partition.id(), &node) == nullptr)
    return nodes;
  for (const v1::Replica& replica : partition.replicas()) {
    if (replica.voter() &&
        StateOfVoter(metadata, seen, partition.id(), replica.id(), replica.node()) ==
            VoterState::kWell &&
        CanCommit(seen.at(replica.node()), partition.id())) {
      nodes.push_back(replica.node());
    }
  }
  return nodes;
}

// Returns how many of the nodes can commit together, if the best connected one leads.
size_t CountConnected(const Observations& seen, const std::vector<uint64_t>& nodes) {
  ptrdiff_t most = 0;
  for (const uint64_t leader : nodes) {
    const auto is_reached = [&](uint64_t node) {
      return !seen.at(leader).cut_off_from.contains(node);
    };
    most = std::max(most, std::ranges::count_if(nodes, is_reached));
  }
  return static_cast<size_t>(most);
}

// Adds a reason for each node that the partition needs. Without a quorum, it needs all of its
// voters.
void AddObstacles(const Observations& seen, const v1::Partition& partition,
                  const std::vector<uint64_t>& healthy, uint32_t voters,
                  std::map<uint64_t, std::string>& obstacles) {
  for (const v1::Replica& replica : partition.replicas()) {
    std::vector<uint64_t> remaining = healthy;
    std::erase(remaining, replica.node());
    const size_t others = CountConnected(seen, remaining);
    if (!replica.voter() || others > voters / 2 || obstacles.contains(replica.node())) continue;
    obstacles[replica.node()] =
        absl::StrCat("without it, partition ", partition.id(), " has ", others,
                     " healthy and current replicas of ", voters, ", and needs ", voters / 2 + 1);
  }
}

// While the voters change, the map does not show all majorities that the partition needs.
void AddChangeObstacles(const Metadata& metadata, const Observations& seen,
                        const v1::Partition& partition,
                        std::map<uint64_t, std::string>& obstacles) {
  uint64_t node = 0;
  const v1::ReplicaReport* const leader =
      Balancer::LeaderReport(metadata, seen, partition.id(), &node);
  if (leader == nullptr) return;
  const auto is_same = [](const v1::Replica& a, const v1::Replica& b) {
    return a.id() == b.id() && a.voter() == b.voter();
  };
  if (!leader->joint() && leader->configuration_committed() &&
      absl::c_is_permutation(leader->members(), partition.replicas(), is_same))
    return;
  for (const auto* members : {&leader->members(), &partition.replicas()}) {
    for (const v1::Replica& member : *members)
      obstacles.emplace(member.node(),
                        absl::StrCat("partition ", partition.id(), " is changing its members"));
  }
}

v1::Coordinator::Membership MembershipOf(const v1::CoordinatorRecord& record, bool votes) {
  if (record.leaving()) return v1::Coordinator::MEMBERSHIP_LEAVING;
  if (record.standby()) return v1::Coordinator::MEMBERSHIP_STANDBY;
  return votes ? v1::Coordinator::MEMBERSHIP_VOTER : v1::Coordinator::MEMBERSHIP_JOINING;
}

// Returns how many voters would reach a metadata leader if the coordinator `stopped` were gone.
size_t CountRemaining(const std::vector<v1::Coordinator>& voters, const v1::Coordinator& stopped,
                      const std::map<uint64_t, v1::ProcessState>& states) {
  std::set<std::string> reached;
  for (const v1::Coordinator& voter : voters) {
    if (voter.id() == stopped.id() || !voter.alive()) continue;
    reached.insert(voter.address());
    if (!stopped.leader() || !states.contains(voter.id())) continue;
    for (const v1::Link& link : states.at(voter.id()).links()) {
      if (link.round_trip_us() != 0 && !link.is_broken() && !link.has_failed_lately() &&
          !link.drops_large_packets())
        reached.insert(link.address());
    }
  }
  return std::ranges::count_if(voters, [&](const v1::Coordinator& voter) {
    return voter.id() != stopped.id() && reached.contains(voter.address());
  });
}

}  // namespace

void AddTolerance(const Metadata& metadata, const Observations& seen,
                  const replication::ReplicaView& group, v1::StatusResponse& status) {
  const replication::Configuration& members = group.configuration;
  const bool is_final = !members.joint() && group.configuration_index <= group.commit;
  uint32_t healthy = 0;
  for (v1::Coordinator& coordinator : *status.mutable_coordinators()) {
    const v1::CoordinatorRecord& record = metadata.coordinators().at(coordinator.id());
    const bool votes = replication::Contains(members.joint() ? members.outgoing : members.voters,
                                             record.replica());
    coordinator.set_membership(MembershipOf(record, votes));
    if (votes && coordinator.alive() && absl::c_linear_search(group.caught_up, record.replica()))
      ++healthy;
  }
  v1::Tolerance& tolerance = *status.mutable_tolerance();
  if (is_final)
    tolerance.set_coordinators(SpareVoters(static_cast<uint32_t>(members.voters.size()), healthy));
  uint32_t nodes = metadata.partitions().empty() ? 0 : kReplicasMax;
  std::map<uint64_t, std::string> obstacles;
  for (const auto& [id, record] : metadata.partitions()) {
    const std::vector<uint64_t> current = record.has_dispute()
                                              ? std::vector<uint64_t>()
                                              : HealthyVoters(metadata, seen, record.partition());
    const auto voters = static_cast<uint32_t>(
        std::ranges::count_if(record.partition().replicas(), &v1::Replica::voter));
    const auto reached = std::ranges::count_if(
        current, [&seen](uint64_t node) { return !seen.at(node).is_unreached; });
    nodes = std::min(nodes, SpareVoters(voters, static_cast<uint32_t>(reached)));
    AddObstacles(seen, record.partition(), current, voters, obstacles);
    AddChangeObstacles(metadata, seen, record.partition(), obstacles);
  }
  for (const auto& [id, record] : metadata.nodes()) {
    if (record.node().state() == v1::NODE_STATE_REMOVED) continue;
    v1::StopCheck& check = *status.add_stop_checks();
    check.set_node(id);
    check.set_obstacle(obstacles[id]);
  }
  tolerance.set_nodes(nodes);
}

void AddSharedProcessObstacles(const Metadata& metadata,
                               const std::map<uint64_t, v1::ProcessState>& coordinators,
                               v1::StatusResponse& status) {
  std::vector<v1::Coordinator> voters;
  for (const v1::Coordinator& each : status.coordinators()) {
    if (each.membership() == v1::Coordinator::MEMBERSHIP_VOTER) voters.push_back(each);
  }
  if (voters.size() < 3) return;  // no wait would help
  for (const v1::Coordinator& voter : voters) {
    const auto state = coordinators.find(voter.id());
    const size_t others = CountRemaining(voters, voter, coordinators);
    if (state == coordinators.end() || others > voters.size() / 2) continue;
    for (v1::StopCheck& check : *status.mutable_stop_checks()) {
      if (check.obstacle().empty() &&
          metadata.FindNode(check.node())->node().address() == state->second.node_address())
        check.set_obstacle(absl::StrCat("without its process, only ", others, " of ", voters.size(),
                                        " coordinators are connected"));
    }
  }
}

}  // namespace ringleader::coordinator
