// Moves of replicas and leaders: what to begin, and the next step of what is under way.
#include <algorithm>
#include <functional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "coordinator/metadata/server_labels.h"
#include "coordinator/placement/balancer_round.h"

namespace ringleader::coordinator {
namespace {

using Replicas = google::protobuf::RepeatedPtrField<v1::Replica>;

bool Includes(const google::protobuf::RepeatedField<uint64_t>& values, uint64_t value) {
  return std::find(values.begin(), values.end(), value) != values.end();
}

v1::EndMove EndOf(const v1::PartitionRecord& record) {
  v1::EndMove end;
  end.set_partition(record.partition().id());
  end.set_expected_plan_version(record.plan_version());
  return end;
}

Replicas Without(const Replicas& members, uint64_t replica) {
  Replicas rest;
  for (const v1::Replica& member : members) {
    if (member.id() != replica) *rest.Add() = member;
  }
  return rest;
}

// Counts the members of a partition, and the target of its move, that `node` could not replicate
// to.
size_t CountCutMembers(const Observations& seen, const v1::PartitionRecord& record, uint64_t node) {
  const std::set<uint64_t>& cut = seen.at(node).cut_off_from;
  // A move cannot end without its target, but it can without the replica that leaves.
  size_t count = 2 * cut.count(record.move().add_node());
  for (const v1::Replica& replica : record.wish()) {
    if (replica.node() != record.move().remove_node()) count += cut.count(replica.node());
  }
  return count;
}

// Returns the best connected voter to take over from a leader whose replica leaves, or 0. Without
// one that reaches the new replica, the leader changes the members itself.
uint64_t SuccessorForMove(const Observations& seen, const std::set<uint64_t>& alive,
                          const v1::PartitionRecord& record, const v1::ReplicaReport& report) {
  std::vector<uint64_t> nodes;
  for (const v1::Replica& member : report.members()) {
    if (member.voter() && member.node() != record.move().remove_node() &&
        alive.contains(member.node()) && Includes(report.caught_up(), member.id()) &&
        !seen.at(member.node()).cut_off_from.contains(record.move().add_node()))
      nodes.push_back(member.node());
  }
  const auto cost = [&](uint64_t node) {
    return std::pair(seen.at(node).is_barred, CountCutMembers(seen, record, node));
  };
  return nodes.empty() ? 0 : std::ranges::min(nodes, {}, cost);
}

}  // namespace

// --- What is under way --------------------------------------------------------------------------

// In alive timeouts. A learner is made by the leader's first message; after so long without one its
// node is left alone for as long, and then tried again.
constexpr int kUnreachedTimeouts = 6;
constexpr int kUnreachedToldFor = 2 * kUnreachedTimeouts + 1;

// Its target is leaving, dead, full or out of its peers' reach, or the new replica's log is lost
// before it votes: then it never catches up.
bool Balancer::ShouldAbort(const Round& round, const v1::PartitionRecord& record) const {
  const v1::MoveRecord& move = record.move();
  const v1::NodeRecord* node = round.metadata.FindNode(move.add_node());
  CHECK(node != nullptr);
  if (node->node().state() != v1::NODE_STATE_UP || round.dead.contains(move.add_node()) ||
      IsGone(round, move.add_replica(), kUnreachedTimeouts)) {
    return true;
  }
  if (IsFrozen(record)) return true;
  // A sealed partition serves nothing until its move has ended.
  if (round.leaders.at(record.partition().id()).report->has_seal()) return true;
  const auto target = round.seen.find(move.add_node());
  if (move.add_node() != move.remove_node() && target != round.seen.end() &&
      target->second.disk_full)
    return true;
  const v1::ReplicaReport* there = round.Replica(move.add_node(), record.partition().id());
  return there != nullptr && there->replica() == move.add_replica() && there->needs_replacement();
}

// Whether what an aborted move would have removed can vote again. What was destroyed to make room
// on its own node, has no log, is not on its node any more, or lived on one that is gone for good
// never catches up: who waited for it would wait for ever.
bool Balancer::MayVoteAgain(const Round& round, const v1::PartitionRecord& record) const {
  const v1::MoveRecord& move = record.move();
  if (move.add_node() == move.remove_node() || round.dead.contains(move.remove_node())) {
    return false;
  }
  const v1::ReplicaReport* there = round.Replica(move.remove_node(), record.partition().id());
  const bool is_there = there != nullptr && there->replica() == move.remove_replica();
  return is_there ? !there->needs_replacement() : !IsGone(round, move.remove_replica());
}

void Balancer::Advance(Round& round, const v1::PartitionRecord& record,
                       const v1::ReplicaReport& report, uint64_t leader_node) {
  const v1::MoveRecord& move = record.move();
  const Replicas& members = report.members();
  if (!report.configuration_committed() || report.joint() || members.empty()) return;
  const v1::Replica* added = FindReplica(members, move.add_replica());
  const v1::Replica* old = FindReplica(members, move.remove_replica());
  const bool votes = added != nullptr && added->voter();

  if ((votes && old == nullptr) || (move.aborting() && added == nullptr)) {
    // Ended by what is recorded, so the report must be recorded first.
    if (record.partition().epoch() >= report.configuration_version()) {
      *round.NewCommand().mutable_finish_move() = EndOf(record);
    }
    return;
  }
  if (!move.aborting() && !votes && ShouldAbort(round, record)) {
    RARE_BRANCH("plan: a move is aborted");
    *round.NewCommand().mutable_abort_move() = EndOf(record);
    return;
  }

  if (!move.aborting() && !votes && move.add_node() == move.remove_node()) {
    // The same node: what is there has to go before its successor can be made. It may come back
    // when the successor is a member already, if the node's log lost that it was destroyed. The
    // group counts on it until then: the order may come late, when it can vote.
    const v1::ReplicaReport* there = round.Replica(move.remove_node(), record.partition().id());
    if (there != nullptr && there->replica() == move.remove_replica()) {
      const bool is_empty = there->failure().empty() && there->applied() == 0;
      if (!there->needs_replacement() && is_empty) return;  // its leader will show whether it votes
      if (!there->needs_replacement()) {
        // It was late, and votes, or will once it is open or has its state again: destroyed, it
        // would be missed until its successor votes.
        RARE_BRANCH("plan: a replica that is well by now is not replaced");
        *round.NewCommand().mutable_abort_move() = EndOf(record);
        return;
      }
      // If the leader is gone, an older copy may be the last one that a recovery can use.
      if (there->outdated() && round.seen.at(leader_node).hung_up) return;
      v1::DestroyReplica& order = *round.decision.orders[move.remove_node()].add_destroy();
      order.set_partition(record.partition().id());
      order.set_replica(move.remove_replica());
      order.set_if_unfit(true);
      return;
    }
  }

  Replicas wanted = members;
  if (move.aborting() && !votes) {
    wanted = Without(members, move.add_replica());
  } else if (move.aborting() && MayVoteAgain(round, record)) {
    // It had come to vote by the time the abort was applied: it is a learner first.
    for (v1::Replica& member : wanted) {
      if (member.id() == move.add_replica()) member.set_voter(false);
      if (member.id() == move.remove_replica()) member.set_voter(true);
    }
  } else if (added == nullptr) {
    v1::Replica& learner = *wanted.Add();
    learner.set_id(move.add_replica());
    learner.set_node(move.add_node());
  } else if (!votes) {
    if (!Includes(report.caught_up(), move.add_replica())) return;
    if (leader_node == move.remove_node() && old != nullptr && old->voter()) {
      // Whoever leads hands over first, so that nobody waits for an election.
      if (const uint64_t successor = SuccessorForMove(round.seen, round.alive, record, report)) {
        OrderTransfer(round, record.partition().id(), successor);
        return;
      }
    }
    for (v1::Replica& member : wanted) {
      if (member.id() == move.add_replica()) member.set_voter(true);
      if (member.id() == move.remove_replica()) member.set_voter(false);
    }
  } else {
    // The last step, also of an abort that came too late.
    wanted = Without(members, move.remove_replica());
  }
  v1::ChangeMembers& order = *round.decision.orders[leader_node].add_change();
  order.set_partition(record.partition().id());
  order.set_expected_version(report.configuration_version());
  *order.mutable_members() = std::move(wanted);
}

// An order of a move may be carried out after the move has ended: nobody else knows the learner
// that it made. Likewise, an aborted removal may have demoted a replica that stays.
void Balancer::RemoveStrays(Round& round, const v1::PartitionRecord& record,
                            const v1::ReplicaReport& report, uint64_t leader_node) {
  if (!report.configuration_committed() || report.joint()) return;
  Replicas wanted;
  bool promotes = false;
  for (const v1::Replica& member : report.members()) {
    if (!member.voter() && FindReplica(record.wish(), member.id()) == nullptr) continue;
    *wanted.Add() = member;
    if (member.voter() || !Includes(report.caught_up(), member.id())) continue;
    wanted.rbegin()->set_voter(true);
    promotes = true;
  }
  if (wanted.size() == report.members_size() && !promotes) return;
  RARE_BRANCH("plan: a stray is removed");
  if (MUTANT("strays-stay")) return;
  v1::ChangeMembers& order = *round.decision.orders[leader_node].add_change();
  order.set_partition(record.partition().id());
  order.set_expected_version(report.configuration_version());
  *order.mutable_members() = std::move(wanted);
}

// --- What begins --------------------------------------------------------------------------------

void Balancer::StartMove(Round& round, const v1::PartitionRecord& record, uint64_t to_node,
                         uint64_t remove_replica, const std::string& reason) const {
  auto& command = *round.NewCommand().mutable_plan_move();
  command.set_partition(record.partition().id());
  command.set_expected_plan_version(record.plan_version());
  command.set_add_node(to_node);
  command.set_remove_replica(remove_replica);
  command.set_reason(reason);
  round.CountMove(record.partition().id(), to_node);
  round.planned.insert(record.partition().id());
}

// Since when the nodes have not had what the wish says they have. A replica that was destroyed for
// a successor on its own node is such a one if the move to that is given up: its tombstone lets no
// message make it again. For a moment it may also be a report that came late.
//
// The same of the new replica of a move, once its leader counts it in.
void Balancer::NoteMissing(const Round& round) {
  std::map<uint64_t, Instant> missing;
  const auto note = [&](uint64_t partition, uint64_t replica, uint64_t node) {
    if (!round.alive.contains(node) || !round.seen.at(node).complete) return;
    const v1::ReplicaReport* report = round.Replica(node, partition);
    if (report != nullptr && report->replica() == replica) return;
    const auto known = missing_.find(replica);
    missing[replica] = known == missing_.end() ? round.now : known->second;
  };
  for (const auto& [id, record] : round.metadata.partitions()) {
    const auto led = round.leaders.find(id);
    if (led == round.leaders.end()) continue;
    if (record.has_move() && !record.move().aborting()) {
      const v1::MoveRecord& move = record.move();
      if (FindReplica(led->second.report->members(), move.add_replica()) != nullptr) {
        note(id, move.add_replica(), move.add_node());
      }
      continue;
    }
    for (const v1::Replica& replica : record.wish()) note(id, replica.id(), replica.node());
  }
  missing_ = std::move(missing);
}

// Moves into a node that no leader reaches would take all places there are for moves, and nothing
// would be repaired any more.
void Balancer::NoteUnreached(const Round& round) {
  for (const auto& [id, record] : round.metadata.partitions()) {
    if (!record.has_move() || record.move().aborting()) continue;
    if (IsGone(round, record.move().add_replica(), kUnreachedTimeouts)) {
      unreached_[record.move().add_node()] = round.now;
    }
  }
  std::erase_if(unreached_, [&](const auto& node) {
    return WaiterElapsed(node.second, round.now) >= kUnreachedToldFor * options_.alive_timeout;
  });
}

bool Balancer::IsLeftAlone(const Round& round, uint64_t node) const {
  const auto found = unreached_.find(node);
  return found != unreached_.end() &&
         WaiterElapsed(found->second, round.now) < kUnreachedTimeouts * options_.alive_timeout;
}

std::vector<uint64_t> Balancer::Unreached() const {
  std::vector<uint64_t> nodes;
  for (const auto& [node, when] : unreached_) nodes.push_back(node);
  return nodes;
}

// For so long that it is no report that came late.
bool Balancer::IsGone(const Round& round, uint64_t replica, int alive_timeouts) const {
  const auto missing = missing_.find(replica);
  return missing != missing_.end() &&
         WaiterElapsed(missing->second, round.now) >= alive_timeouts * options_.alive_timeout;
}

// A replica whose log forgot what it had promised, that never got one, or that its node does not
// have, gets a successor on the same node.
void Balancer::PlanReplacements(Round& round) const {
  for (const auto& [id, record] : round.metadata.partitions()) {
    if (round.moves >= options_.moves_max) return;
    if (record.has_move() || !round.leaders.contains(id) || round.splitting.contains(id) ||
        IsFrozen(record))
      continue;
    for (const v1::Replica& replica : record.wish()) {
      const v1::ReplicaReport* report = round.Replica(replica.node(), id);
      const v1::NodeRecord* node = round.metadata.FindNode(replica.node());
      const bool has_no_log =
          report != nullptr && report->replica() == replica.id() && report->needs_replacement();
      const bool is_gone = IsGone(round, replica.id());
      if ((!has_no_log && !is_gone) || !round.alive.contains(replica.node()) ||
          node->node().state() != v1::NODE_STATE_UP ||
          round.moves_into[replica.node()] >= options_.moves_into_node_max) {
        continue;
      }
      StartMove(round, record, replica.node(), replica.id(),
                is_gone ? "its node does not have it" : "it has no log to vote by");
      break;
    }
  }
}

bool Balancer::MustRepair(const Round& round, const std::set<uint64_t>& used) const {
  return std::ranges::any_of(used, [&round](uint64_t node) {
    return round.dead.contains(node) ||
           round.metadata.FindNode(node)->node().state() != v1::NODE_STATE_UP;
  });
}

bool Balancer::MayMove(const Round& round, const v1::PartitionRecord& record,
                       const Move& move) const {
  if (record.has_move() || round.planned.contains(record.partition().id()) ||
      !round.leaders.contains(record.partition().id()) || !round.alive.contains(move.to) ||
      IsLeftAlone(round, move.to)) {
    return false;
  }
  const uint64_t id = record.partition().id();
  if (round.splitting.contains(id) || !round.HasRoom(move.to, id)) return false;
  const auto into = round.moves_into.find(move.to);
  if (into != round.moves_into.end() && into->second >= options_.moves_into_node_max) return false;
  if (IsFrozen(record) || !round.leaders.at(id).report->bad_file().empty()) return false;
  if (move.forced) return true;
  if (round.is_resizing || HasDifferingReplicas(round, id)) return false;
  // The snapshot would carry keys that the partition is about to delete.
  if (round.leaders.at(id).report->purges()) return false;
  // Only for balance: not while a replica is missing, as a move has moments in which one more is.
  return std::all_of(record.wish().begin(), record.wish().end(), [&](const v1::Replica& replica) {
    const v1::ReplicaReport* report = round.Replica(replica.node(), record.partition().id());
    return round.alive.contains(replica.node()) && report != nullptr && report->failure().empty() &&
           report->bad_file().empty();
  });
}

void Balancer::PlanMoves(Round& round) {
  Assignment current;
  std::set<uint64_t> used;
  std::vector<const v1::PartitionRecord*> records;
  for (const auto& [id, record] : round.metadata.partitions()) {
    std::vector<uint64_t>& replicas = current.emplace_back();
    for (const v1::Replica& replica : record.wish()) {
      const bool leaves = record.has_move() && !record.move().aborting() &&
                          replica.id() == record.move().remove_replica();
      replicas.push_back(leaves ? record.move().add_node() : replica.node());
    }
    std::erase(replicas, 0);  // a move that only removes
    used.insert(replicas.begin(), replicas.end());
    records.push_back(&record);
  }
  // One that is left alone keeps what it has: only what others have to give up is moved meanwhile.
  // So does one without room, if a repair could otherwise choose it and wait.
  uint64_t largest = 0;
  for (const auto& [id, led] : round.leaders) largest = std::max(largest, round.BytesOf(id));
  const bool must_repair = MustRepair(round, used);
  bool is_partial = false;
  std::set<uint64_t> kept;
  std::vector<PlacementNode> nodes;
  for (const auto& [id, record] : round.metadata.nodes()) {
    if (record.node().state() != v1::NODE_STATE_UP || round.dead.contains(id)) continue;
    const bool lacks_room =
        must_repair && round.alive.contains(id) && !round.seen.at(id).HasRoomFor(largest);
    if (IsLeftAlone(round, id) || lacks_room) {
      kept.insert(id);
      is_partial |= used.contains(id);
      continue;
    }
    nodes.push_back({id, record.node().zone()});
  }
  if (round.moves >= options_.moves_max) return;
  // The zone rule must leave room for the largest partition, or it could not be repaired.
  uint32_t size = 0;
  for (const auto& hosts : current) size = std::max(size, static_cast<uint32_t>(hosts.size()));
  if (nodes != balanced_nodes_ || current != balanced_) {
    balancing_moves_ = Rebalance(nodes, current, size);
    balanced_nodes_ = std::move(nodes);
    balanced_ = std::move(current);
  }
  for (const Move& move : balancing_moves_) {
    if (round.moves >= options_.moves_max) return;
    const v1::PartitionRecord& record = *records[move.partition];
    if (is_partial && (!move.forced || kept.contains(move.from))) continue;
    if (!MayMove(round, record, move)) continue;
    for (const v1::Replica& replica : record.wish()) {
      if (replica.node() != move.from) continue;
      StartMove(
          round, record, move.to, replica.id(),
          move.forced ? NodeLabel(round.metadata, move.from) + " is leaving or dead" : "balance");
    }
  }
}

// --- Leaders ------------------------------------------------------------------------------------

bool Balancer::OrderTransfer(Round& round, uint64_t partition, uint64_t to_node) {
  const auto led = round.leaders.find(partition);
  if (led == round.leaders.end()) return false;
  // Each failure costs the partition a second of writes.
  constexpr int kDoublingsMax = 3;
  Transfer transfer{round.now, led->second.node, to_node};
  if (const auto last = transfers_.find(partition); last != transfers_.end()) {
    const bool is_repeat =
        last->second.from_node == transfer.from_node && last->second.to_node == to_node;
    const int doublings = is_repeat ? std::min(last->second.failures, kDoublingsMax) : 0;
    if (WaiterElapsed(last->second.ordered, round.now) < (1 << doublings) * options_.transfer_retry)
      return false;
    if (is_repeat) transfer.failures = last->second.failures + 1;
  }
  for (const v1::Replica& member : led->second.report->members()) {
    if (!member.voter() || member.node() != to_node) continue;
    transfers_[partition] = transfer;
    v1::TransferLeadership& order = *round.decision.orders[led->second.node].add_transfer();
    order.set_partition(partition);
    order.set_to_replica(member.id());
    return true;
  }
  return false;
}

namespace {

// Nodes that may lead the partition besides who does.
std::vector<uint64_t> Candidates(const Metadata& metadata, const Observations& seen,
                                 const std::set<uint64_t>& alive, const v1::ReplicaReport& report,
                                 uint64_t leader, bool includes_barred = false) {
  std::vector<uint64_t> nodes;
  for (const v1::Replica& member : report.members()) {
    if (member.node() == leader || !member.voter() || !alive.contains(member.node())) continue;
    if (!Includes(report.caught_up(), member.id())) continue;
    const v1::NodeRecord* node = metadata.FindNode(member.node());
    if (node == nullptr || node->node().state() != v1::NODE_STATE_UP) continue;
    const NodeSeen& host = seen.at(member.node());
    const auto own = host.replicas.find(report.partition());
    if (own != host.replicas.end() && !own->second.bad_file().empty()) continue;
    const auto is_cut = [node](const v1::Link& link) {
      return link.is_broken() && link.address() == node->node().address();
    };
    if (std::ranges::any_of(seen.at(leader).process.links(), is_cut)) continue;
    if ((includes_barred ? host.CanLead() : host.ShouldLead()) &&
        !host.IsBehind(report.partition()))
      nodes.push_back(member.node());
  }
  // Only the best connected ones remain, and a healthy leader yields to none that is worse.
  const auto cuts = std::bind_front(CountCutMembers, std::cref(seen),
                                    std::cref(metadata.partitions().at(report.partition())));
  size_t fewest = seen.at(leader).ShouldLead() ? cuts(leader) : SIZE_MAX;
  for (const uint64_t node : nodes) fewest = std::min(fewest, cuts(node));
  std::erase_if(nodes, [&](uint64_t node) { return cuts(node) > fewest; });
  return nodes;
}

}  // namespace

// A process that is asked to stop keeps no leadership, whatever else goes on. A leader that is
// cut off from a member yields to a replica that reaches more of them.
void Balancer::LeaveDraining(Round& round) {
  std::map<uint64_t, size_t> load;
  for (const auto& [partition, led] : round.leaders) ++load[led.node];
  for (const auto& [partition, led] : round.leaders) {
    const NodeSeen& host = round.seen.at(led.node);
    const v1::PartitionRecord& record = round.metadata.partitions().at(partition);
    const size_t cuts = CountCutMembers(round.seen, record, led.node);
    if (host.ShouldLead() && (cuts == 0 || HasDifferingReplicas(round, partition))) continue;
    std::vector<uint64_t> nodes =
        Candidates(round.metadata, round.seen, round.alive, *led.report, led.node);
    if (nodes.empty() && !host.CanLead()) {
      nodes = Candidates(round.metadata, round.seen, round.alive, *led.report, led.node,
                         /*includes_barred=*/true);
    }
    if (host.ShouldLead()) {
      // The replica that leaves would pass the leadership back, so it leads only to fill its
      // successor.
      if (!host.cut_off_from.contains(record.move().add_node()))
        std::erase(nodes, record.move().remove_node());
      std::erase_if(
          nodes, [&](uint64_t node) { return CountCutMembers(round.seen, record, node) == cuts; });
    }
    if (nodes.empty()) continue;
    const uint64_t target = *std::min_element(
        nodes.begin(), nodes.end(), [&](uint64_t a, uint64_t b) { return load[a] < load[b]; });
    if (OrderTransfer(round, partition, target)) ++load[target];
  }
}

// A transfer that has succeeded no longer has a source, so it is never taken for a repeat.
size_t Balancer::CountTransfersUnderWay(const Round& round) {
  constexpr Duration kTransferTakesMax = std::chrono::seconds(3);
  size_t count = 0;
  for (auto& [partition, transfer] : transfers_) {
    const auto led = round.leaders.find(partition);
    if (led != round.leaders.end() && led->second.node != transfer.from_node)
      transfer.from_node = 0;
    if (transfer.from_node != 0 && WaiterElapsed(transfer.ordered, round.now) < kTransferTakesMax)
      ++count;
  }
  return count;
}

void Balancer::EvenLeaders(Round& round) {
  size_t under_way = CountTransfersUnderWay(round);
  std::map<uint64_t, uint64_t> now_leading;
  for (const auto& [partition, led] : round.leaders) now_leading[partition] = led.node;
  if (now_leading != last_leaders_) {
    // What it ordered itself need not settle.
    // A lost leader is a change too: its node would otherwise get new leaderships at once.
    std::map<uint64_t, uint64_t> differing;
    std::ranges::set_symmetric_difference(now_leading, last_leaders_,
                                          std::inserter(differing, differing.end()));
    for (const auto& [partition, node] : differing) {
      const auto ordered = transfers_.find(partition);
      const bool own =
          ordered != transfers_.end() &&
          WaiterElapsed(ordered->second.ordered, round.now) < 2 * options_.transfer_retry;
      if (!own) changed_ = round.now;
    }
    last_leaders_ = std::move(now_leading);
  }
  if (WaiterElapsed(changed_, round.now) < options_.leaders_settle) return;
  std::vector<uint64_t> leaders, partitions;
  Assignment candidates;
  for (const auto& [partition, led] : round.leaders) {
    partitions.push_back(partition);
    leaders.push_back(led.node);
    std::vector<uint64_t>& nodes = candidates.emplace_back();
    if (!round.metadata.partitions().at(partition).has_move() &&
        !HasDifferingReplicas(round, partition)) {
      nodes = Candidates(round.metadata, round.seen, round.alive, *led.report, led.node);
    }
    nodes.push_back(led.node);
  }
  for (const Move& move : SpreadLeaders(leaders, candidates)) {
    if (under_way >= options_.transfers_max) return;
    under_way += OrderTransfer(round, partitions[move.partition], move.to);
  }
}

}  // namespace ringleader::coordinator
