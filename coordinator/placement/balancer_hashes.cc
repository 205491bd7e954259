// Replicas that hold different data: who is rebuilt, and when nobody is.
//
// Nothing tells which of two states is the right one but that most replicas have it: each made it
// from the same log by itself. So a minority is rebuilt, one replica at a time, and only while all
// others are well, as its group counts on it for less until it is filled again. Without a majority,
// two replicas or three different states, nothing is changed: an operator has to decide
// (divergences.h raises the alarm).
//
// A replica with recorded damage may hold the only readable copy of other keys. It is rebuilt only
// from a leader whose files have just been verified. Without an intact replica, they are merged.
#include <algorithm>

#include "coordinator/placement/balancer_round.h"

namespace ringleader::coordinator {
namespace {

v1::RebuildReplica VerdictOn(const Divergence& divergence, const Divergence::Holder& odd) {
  v1::RebuildReplica verdict;
  verdict.set_partition(divergence.partition);
  verdict.set_replica(odd.replica);
  verdict.mutable_hash()->set_index(divergence.index);
  verdict.mutable_hash()->set_hash(odd.hash);
  return verdict;
}

}  // namespace

bool Balancer::AreAllWell(const Round& round, const v1::PartitionRecord& record) {
  return std::all_of(record.wish().begin(), record.wish().end(), [&](const auto& replica) {
    const v1::ReplicaReport* const report = round.Replica(replica.node(), record.partition().id());
    return round.alive.contains(replica.node()) && report != nullptr &&
           report->replica() == replica.id() && report->failure().empty();
  });
}

bool Balancer::HasDifferingReplicas(const Round& round, uint64_t partition) const {
  return round.diverged.contains(partition) || disputes_.Contains(partition);
}

// An outvoted leader serves wrong data, a rebuilt replica would copy it, and its node refuses to
// rebuild a leader, so it must step down first.
void Balancer::ReplaceOutvotedLeader(Round& round, const Divergence& divergence) {
  const auto is_odd = [&divergence](uint64_t node) {
    return std::ranges::count(divergence.odd, node, &Divergence::Holder::node) > 0;
  };
  const auto led = round.leaders.find(divergence.partition);
  if (led == round.leaders.end() || !is_odd(led->second.node)) return;
  for (const Divergence::Holder& holder : divergence.all) {
    if (is_odd(holder.node) || !IsHealthyVoter(round, divergence.partition, holder.replica))
      continue;
    OrderTransfer(round, divergence.partition, holder.node);
    break;
  }
}

void Balancer::OrderRebuilding(Round& round) {
  const std::vector<Divergence> divergences = FindDivergences(round.metadata, round.seen);
  disputes_.Update(round.metadata, divergences, round.now, round.seen);
  disputes_.AddCommands(round.metadata, round.decision.commands);
  for (const Divergence& divergence : divergences) {
    if (divergence.odd.empty()) continue;
    round.diverged.insert(divergence.partition);
    ReplaceOutvotedLeader(round, divergence);
    // Once the replica has recorded the verdict, it is repaired like any damaged one.
    for (const Divergence::Holder& odd : divergence.odd)
      *round.decision.orders[odd.node].add_outvoted() = VerdictOn(divergence, odd);
  }
}

bool Balancer::IsFrozen(const v1::PartitionRecord& record) const {
  return disputes_.Contains(record.partition().id()) && record.move().reason() != kOperatorsMove;
}

void Balancer::MendBadFiles(Round& round) {
  for (const auto& [id, record] : round.metadata.partitions()) {
    if (!disputes_.Contains(id)) {
      if (!record.has_recovery()) RepairDamage(round, record);
    } else if (IsFrozen(record)) {
      for (const v1::Replica& replica : record.wish())
        round.decision.orders[replica.node()].add_disputed(id);
    }
  }
}

void Balancer::RepairDamage(Round& round, const v1::PartitionRecord& record) {
  const uint64_t id = record.partition().id();
  const auto led = round.leaders.find(id);
  const bool has_leader = led != round.leaders.end();
  uint64_t damaged_node = 0, intact_node = 0;
  bool is_intact_current = false;
  for (const v1::Replica& replica : record.wish()) {
    const v1::ReplicaReport* const report = round.Replica(replica.node(), id);
    if (report == nullptr || report->replica() != replica.id() || !report->failure().empty() ||
        !round.alive.contains(replica.node()))
      continue;
    if (!report->bad_file().empty()) {
      damaged_node = replica.node();
    } else if (!is_intact_current) {
      intact_node = replica.node();
      is_intact_current = has_leader && IsHealthyVoter(round, id, replica.id());
    }
  }
  if (damaged_node == 0) return;
  if (!has_leader || !led->second.report->bad_file().empty()) {
    // An intact replica that is behind may need a snapshot, which a damaged leader does not send.
    if (!is_intact_current) return OrderMerge(round, record);
    if (intact_node != 0) OrderTransfer(round, id, intact_node);
    return;
  }
  if (record.has_move() || !AreAllWell(round, record)) return;
  if (!led->second.report->verified())
    return round.decision.orders[led->second.node].add_verify(id);
  const v1::ReplicaReport& damaged = *round.Replica(damaged_node, id);
  v1::RebuildReplica& directive = *round.decision.orders[damaged_node].add_rebuild();
  directive.set_partition(id);
  directive.set_replica(damaged.replica());
  directive.set_bad_file(damaged.bad_file());
}

void Balancer::OrderMerge(Round& round, const v1::PartitionRecord& record) {
  v1::MergeReplicas merge;
  merge.set_partition(record.partition().id());
  const auto led = round.leaders.find(merge.partition());
  if (led != round.leaders.end()) merge.set_target_node(led->second.node);
  for (const v1::Replica& replica : record.wish()) {
    if (round.alive.contains(replica.node())) merge.add_source_nodes(replica.node());
  }
  for (const uint64_t node : merge.source_nodes()) *round.decision.orders[node].add_merge() = merge;
}

}  // namespace ringleader::coordinator
