// The moves that bring each partition to the desired number of replicas, one replica at a time.
#include <tuple>
#include <utility>

#include "absl/algorithm/container.h"
#include "coordinator/placement/balancer_round.h"

namespace ringleader::coordinator {
namespace {

size_t ReplicasInZoneOf(const Metadata& metadata, const v1::PartitionRecord& record,
                        uint64_t node) {
  const std::string& zone = metadata.FindNode(node)->node().zone();
  return absl::c_count_if(record.wish(), [&](const v1::Replica& replica) {
    return metadata.FindNode(replica.node())->node().zone() == zone;
  });
}

// Returns the number of replicas that each node has once the moves under way are finished.
std::map<uint64_t, size_t> CountHosted(const Metadata& metadata) {
  std::map<uint64_t, size_t> hosted;
  for (const auto& [id, record] : metadata.nodes()) hosted[id] = 0;
  for (const auto& [id, record] : metadata.partitions()) {
    for (const v1::Replica& replica : record.wish()) {
      if (replica.id() != record.move().remove_replica()) ++hosted[replica.node()];
    }
    ++hosted[record.move().add_node()];
  }
  return hosted;
}

}  // namespace

void Balancer::PlanCountChanges(Round& round) const {
  const auto desired = static_cast<int>(round.metadata.replicas());
  const auto& partitions = round.metadata.partitions();
  round.is_resizing = absl::c_any_of(
      partitions, [desired](const auto& each) { return each.second.wish_size() != desired; });
  if (!round.is_resizing) return;
  std::map<uint64_t, size_t> hosted = CountHosted(round.metadata);
  // Two replicas are less available than one, so the second waits until the rest can follow.
  const bool has_nodes = round.metadata.CountUsableNodes() >= round.metadata.replicas();
  for (const auto& [id, record] : partitions) {
    if (round.moves >= options_.moves_max) return;
    if (record.has_move() || !round.leaders.contains(id) || round.planned.contains(id) ||
        round.splitting.contains(id) || IsFrozen(record)) {
      continue;
    }
    if (record.wish_size() > desired) {
      const uint64_t replica = ReplicaToRemove(round, record, hosted);
      if (!KeepsQuorumWithout(round, id, replica)) continue;
      --hosted[FindReplica(record.wish(), replica)->node()];
      StartMove(round, record, 0, replica, "fewer replicas");
    } else if (record.wish_size() < desired && (has_nodes || record.wish_size() > 1)) {
      const uint64_t node = NodeForAddition(round, record, hosted);
      if (node == 0 || round.moves_into[node] >= options_.moves_into_node_max) continue;
      ++hosted[node];
      StartMove(round, record, node, 0, "more replicas");
    }
  }
}

// Returns 0 if no node can take the replica.
uint64_t Balancer::NodeForAddition(const Round& round, const v1::PartitionRecord& record,
                                   const std::map<uint64_t, size_t>& hosted) const {
  std::tuple<size_t, size_t, uint64_t> best = {SIZE_MAX, 0, 0};
  for (const uint64_t node : round.alive) {
    const bool has_replica = absl::c_any_of(
        record.wish(), [node](const v1::Replica& replica) { return replica.node() == node; });
    if (has_replica || round.metadata.FindNode(node)->node().state() != v1::NODE_STATE_UP ||
        IsLeftAlone(round, node) || round.seen.at(node).hung_up ||
        !round.HasRoom(node, record.partition().id())) {
      continue;
    }
    best = std::min(best, {ReplicasInZoneOf(round.metadata, record, node), hosted.at(node), node});
  }
  return std::get<2>(best);
}

// Prefers an unhealthy replica, then one on a node that leaves, in a crowded zone, on a full node.
uint64_t Balancer::ReplicaToRemove(const Round& round, const v1::PartitionRecord& record,
                                   const std::map<uint64_t, size_t>& hosted) {
  std::tuple<bool, bool, size_t, size_t, uint64_t> best;
  for (const v1::Replica& replica : record.wish()) {
    const uint64_t node = replica.node();
    best = std::max(
        best, {!IsHealthyVoter(round, record.partition().id(), replica.id()),
               round.metadata.FindNode(node)->node().state() != v1::NODE_STATE_UP,
               ReplicasInZoneOf(round.metadata, record, node), hosted.at(node), replica.id()});
  }
  return std::get<4>(best);
}

bool Balancer::IsHealthyVoter(const Round& round, uint64_t partition, uint64_t replica) {
  const v1::ReplicaReport& leader = *round.leaders.at(partition).report;
  const v1::Replica* const member = FindReplica(leader.members(), replica);
  if (member == nullptr || !member->voter() || !round.alive.contains(member->node()) ||
      round.seen.at(member->node()).hung_up ||
      !absl::c_linear_search(leader.caught_up(), replica)) {
    return false;
  }
  const v1::ReplicaReport* const own = round.Replica(member->node(), partition);
  return own != nullptr && own->replica() == replica && own->failure().empty() &&
         own->bad_file().empty() && !own->lost_end() && !own->needs_replacement();
}

bool Balancer::KeepsQuorumWithout(const Round& round, uint64_t partition, uint64_t replica) {
  size_t voters = 0;
  size_t healthy = 0;
  for (const v1::Replica& member : round.leaders.at(partition).report->members()) {
    if (!member.voter() || member.id() == replica) continue;
    ++voters;
    if (IsHealthyVoter(round, partition, member.id())) ++healthy;
  }
  return healthy > voters / 2;
}

// The learner is removed only after its demotion is recorded, and from then on the metadata refuses
// an abort. An aborted removal therefore never loses the replica.
void Balancer::AdvanceRemoval(Round& round, const v1::PartitionRecord& record) {
  const uint64_t id = record.partition().id();
  const PartitionLeader& leader = round.leaders.at(id);
  const v1::ReplicaReport& report = *leader.report;
  if (!report.configuration_committed() || report.joint() || report.members().empty() ||
      record.partition().epoch() != report.configuration_version()) {
    return;
  }
  v1::EndMove end;
  end.set_partition(id);
  end.set_expected_plan_version(record.plan_version());
  const v1::Replica* const old = FindReplica(report.members(), record.move().remove_replica());
  if (old == nullptr || record.move().aborting()) {
    *round.NewCommand().mutable_finish_move() = end;
    return;
  }
  if (old->voter() && !KeepsQuorumWithout(round, id, old->id())) {
    *round.NewCommand().mutable_abort_move() = end;
    return;
  }
  if (old->voter() && old->node() == leader.node) {
    const auto successor = absl::c_find_if(report.members(), [&](const v1::Replica& member) {
      return member.id() != old->id() && IsHealthyVoter(round, id, member.id());
    });
    OrderTransfer(round, id, successor->node());
    return;
  }
  v1::ChangeMembers& order = *round.decision.orders[leader.node].add_change();
  order.set_partition(id);
  order.set_expected_version(report.configuration_version());
  for (v1::Replica member : report.members()) {
    if (member.id() == old->id() && !old->voter()) continue;
    if (member.id() == old->id()) member.set_voter(false);
    *order.add_members() = std::move(member);
  }
}

}  // namespace ringleader::coordinator
