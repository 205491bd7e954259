// Replicas that hold different data: who is rebuilt, and when nobody is.
//
// Nothing tells which of two states is the right one but that most replicas have it: each made it
// from the same log by itself. So a minority is rebuilt, one replica at a time, and only while all
// others are well, as its group counts on it for less until it is filled again. Without a majority,
// two replicas or three different states, nothing is changed: an operator has to decide
// (divergences.h raises the alarm).
//
// And replicas of which the scrub found a file bad: what else they hold is good, so one is rebuilt
// only while all are well, and while a leader that is whole can fill it.
#include <algorithm>

#include "coordinator/placement/balancer_round.h"

namespace ringleader::coordinator {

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

// Returns true if the leader is one of the outvoted replicas. It serves wrong data, a rebuilt
// replica would copy it, and its node refuses to rebuild a leader, so it must step down first.
bool Balancer::ReplaceOutvotedLeader(Round& round, const Divergence& divergence) {
  const auto is_odd = [&divergence](uint64_t node) {
    return std::ranges::count(divergence.odd, node, &Divergence::Holder::node) > 0;
  };
  const auto led = round.leaders.find(divergence.partition);
  if (led == round.leaders.end() || !is_odd(led->second.node)) return false;
  for (const Divergence::Holder& holder : divergence.all) {
    if (is_odd(holder.node) || !IsHealthyVoter(round, divergence.partition, holder.replica))
      continue;
    OrderTransfer(round, divergence.partition, holder.node);
    break;
  }
  return true;
}

void Balancer::OrderRebuilding(Round& round) {
  const std::vector<Divergence> divergences = FindDivergences(round.metadata, round.seen);
  disputes_.Update(round.metadata, divergences, round.now);
  for (const Divergence& divergence : divergences) {
    if (divergence.odd.empty()) continue;
    round.diverged.insert(divergence.partition);
    if (ReplaceOutvotedLeader(round, divergence)) continue;
    const v1::PartitionRecord& record = round.metadata.partitions().at(divergence.partition);
    if (record.has_move()) continue;
    const Divergence::Holder& odd = divergence.odd.front();
    if (!AreAllWell(round, record)) continue;
    v1::RebuildReplica& order = *round.decision.orders[odd.node].add_rebuild();
    order.set_partition(divergence.partition);
    order.set_replica(odd.replica);
    order.mutable_hash()->set_index(divergence.index);
    order.mutable_hash()->set_hash(odd.hash);
    round.rebuilt.insert(divergence.partition);
  }
}

// A leader's is rebuilt when another has taken over, which is whole: that one fills it.
void Balancer::MendBadFiles(Round& round) {
  for (const auto& [id, led] : round.leaders) {
    const v1::PartitionRecord& record = round.metadata.partitions().at(id);
    if (record.has_move() || record.wish_size() < 2 || round.rebuilt.contains(id) ||
        !AreAllWell(round, record)) {
      continue;
    }
    uint64_t bad_node = 0, whole_node = 0;
    for (const v1::Replica& replica : record.wish()) {
      const bool is_bad = !round.Replica(replica.node(), id)->bad_file().empty();
      (is_bad ? bad_node : whole_node) = replica.node();
    }
    if (bad_node == 0 || whole_node == 0) continue;
    if (!led.report->bad_file().empty()) {
      OrderTransfer(round, id, whole_node);
      continue;
    }
    const v1::ReplicaReport& bad = *round.Replica(bad_node, id);
    v1::RebuildReplica& order = *round.decision.orders[bad_node].add_rebuild();
    order.set_partition(id);
    order.set_replica(bad.replica());
    order.set_bad_file(bad.bad_file());
  }
}

}  // namespace ringleader::coordinator
