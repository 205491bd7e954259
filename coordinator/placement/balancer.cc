#include "coordinator/placement/balancer.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/check.h"
#include "common/net/address.h"
#include "coordinator/placement/balancer_round.h"
#include "coordinator/placement/quorum_recovery.h"

namespace ringleader::coordinator {
namespace {

// A new cluster with more partitions waits until nodes stop arriving.
constexpr uint64_t kPromptPartitionsMax = 64;
constexpr Duration kArrivalsQuiet = std::chrono::seconds(2);

}  // namespace

bool Balancer::IsSuperseded(const Metadata& metadata, const v1::Node& node, bool by_alive) {
  const absl::string_view address = absl::StripPrefix(node.address(), kFormerAddressMark);
  return std::any_of(metadata.nodes().begin(), metadata.nodes().end(), [&](const auto& other) {
    const v1::Node& younger = other.second.node();
    const bool is_there = younger.alive() && younger.state() != v1::NODE_STATE_REMOVED;
    return other.first > node.id() && younger.address() == address && (is_there || !by_alive);
  });
}

void Balancer::Reset(const Instant& now) {
  since_ = changed_ = weights_even_ = now;
  splits_.Reset();
  disputes_.Clear();
  last_leaders_.clear();
  last_alive_.clear();
  transfers_.clear();
  missing_.clear();
  unreached_.clear();
  schema_changes_.Reset();
}

Decision Balancer::Decide(const Metadata& metadata, const Observations& seen, const Instant& now) {
  Round round{.metadata = metadata, .seen = seen, .now = now};
  if (!metadata.formed()) return {};
  JudgeNodes(round);
  if (metadata.partitions().empty()) {
    FormPartitions(round);
    return std::move(round.decision);
  }
  for (const auto& [id, record] : metadata.partitions()) {
    if (record.has_recovery()) {
      DriveRecovery(metadata, seen, record, round.decision);
      continue;
    }
    uint64_t node = 0;
    const v1::ReplicaReport* report = LeaderReport(metadata, seen, id, &node);
    if (report != nullptr && round.alive.contains(node)) round.leaders[id] = {node, report};
    // One without a leader can neither go on nor be given up, and moves nothing: the others don't
    // wait for it.
    if (record.has_move() && round.leaders.contains(id))
      round.CountMove(id, record.move().add_node());
  }
  NoteMissing(round);
  NoteUnreached(round);
  for (const auto& [id, record] : metadata.partitions()) {
    Reconcile(round, record);
    const auto led = round.leaders.find(id);
    if (led == round.leaders.end()) continue;
    if (record.has_move() && record.move().add_replica() == 0) {
      AdvanceRemoval(round, record);
    } else if (record.has_move()) {
      Advance(round, record, *led->second.report, led->second.node);
    } else {
      RemoveStrays(round, record, *led->second.report, led->second.node);
    }
  }
  OrderDestruction(round);
  OrderRebuilding(round);
  MendBadFiles(round);
  splits_.Decide(metadata, seen, round.leaders, disputes_, now, round.decision, round.splitting);
  PlanReplacements(round);
  PlanCountChanges(round);
  PlanMoves(round);
  EvenWeights(round);
  schema_changes_.Decide(metadata, round.leaders, round.decision, round.now);
  LeaveDraining(round);
  EvenLeaders(round);
  return std::move(round.decision);
}

// --- Nodes --------------------------------------------------------------------------------------

void Balancer::JudgeNodes(Round& round) {
  for (const auto& [id, record] : round.metadata.nodes()) {
    if (record.node().state() == v1::NODE_STATE_REMOVED) round.dead.insert(id);
    const auto found = round.seen.find(id);
    const bool heard = found != round.seen.end() &&
                       WaiterElapsed(found->second.heard, round.now) < options_.alive_timeout &&
                       !IsSuperseded(round.metadata, record.node(), /*by_alive=*/true);
    if (heard) round.alive.insert(id);
    // In the first moments of a leadership silence means nothing.
    const bool judged = heard || WaiterElapsed(since_, round.now) >= options_.alive_timeout;
    if (judged && heard != record.node().alive()) {
      auto& command = *round.NewCommand().mutable_set_node_alive();
      command.set_node(id);
      command.set_alive(heard);
    }
    if (!heard && IsDead(round, record)) round.dead.insert(id);
  }
  if (round.alive != last_alive_) {
    last_alive_ = round.alive;
    changed_ = round.now;
  }
}

bool Balancer::IsDead(const Round& round, const v1::NodeRecord& record) const {
  if (IsSuperseded(round.metadata, record.node(), /*by_alive=*/true)) return true;
  const auto found = round.seen.find(record.node().id());
  Duration silent = WaiterElapsed(since_, round.now);
  if (found != round.seen.end()) {
    silent = std::min(silent, WaiterElapsed(found->second.heard, round.now));
  }
  return silent >= options_.dead_after;
}

void Balancer::FormPartitions(Round& round) const {
  std::vector<PlacementNode> nodes;
  for (const auto& [id, record] : round.metadata.nodes()) {
    if (record.node().state() != v1::NODE_STATE_UP || !round.alive.contains(id)) continue;
    nodes.push_back({id, record.node().zone()});
  }
  const v1::FormationPlan& plan = round.metadata.plan();
  // More nodes are probably starting, and moving their share to them later would take long.
  if (round.metadata.replicas() > 1 && plan.partitions() > kPromptPartitionsMax &&
      WaiterElapsed(changed_, round.now) < kArrivalsQuiet) {
    return;
  }
  const auto assignment = PlaceAll(nodes, plan.partitions(), round.metadata.replicas());
  if (!assignment.ok()) return;  // nodes are missing
  auto& command = *round.NewCommand().mutable_form_partitions();
  for (const auto& replicas : *assignment) {
    auto& first = *command.add_partitions();
    for (const uint64_t node : replicas) first.add_nodes(node);
  }
}

// --- Partitions as they are ---------------------------------------------------------------------

const v1::ReplicaReport* Balancer::LeaderReport(const Metadata& metadata, const Observations& seen,
                                                uint64_t partition, uint64_t* node) {
  const v1::PartitionRecord& record = metadata.partitions().at(partition);
  const v1::ReplicaReport* best = nullptr;
  const auto consider = [&](uint64_t host) {
    const auto found = seen.find(host);
    const v1::NodeRecord* const node_record = metadata.FindNode(host);
    if (found == seen.end() || node_record == nullptr || !node_record->node().alive()) return;
    const auto replica = found->second.replicas.find(partition);
    if (replica == found->second.replicas.end() || !replica->second.leads()) return;
    if (best == nullptr || replica->second.term() > best->term()) {
      best = &replica->second;
      *node = host;
    }
  };
  for (const v1::Replica& replica : record.wish()) consider(replica.node());
  if (record.has_move()) consider(record.move().add_node());
  // A term that ended says nothing any more.
  return best != nullptr && best->term() >= record.partition().leader_term() ? best : nullptr;
}

void Balancer::Reconcile(Round& round, const v1::PartitionRecord& record) const {
  const auto led = round.leaders.find(record.partition().id());
  if (led != round.leaders.end()) {
    RecordReport(round, record, *led->second.report, led->second.node);
  } else if (record.partition().leader_term() == 0 && !record.has_recovery()) {
    OrderCreation(round, record);
  }
}

void Balancer::RecordReport(Round& round, const v1::PartitionRecord& record,
                            const v1::ReplicaReport& report, uint64_t node) const {
  const v1::Partition& known = record.partition();
  const bool members_final =
      report.configuration_committed() && !report.joint() && report.members_size() > 0;
  const bool newer_members =
      members_final && (report.configuration_version() > known.epoch() || known.leader_term() == 0);
  if (report.term() <= known.leader_term() && !newer_members) return;
  auto& command = *round.NewCommand().mutable_record_report();
  command.set_partition(known.id());
  command.set_leader_node(node);
  command.set_term(report.term());
  if (!newer_members) return;
  command.set_configuration_version(report.configuration_version());
  *command.mutable_members() = report.members();
}

// Until the group has had a leader: from then on its log is the truth, and a replica that is
// missing has lost its disk.
void Balancer::OrderCreation(Round& round, const v1::PartitionRecord& record) const {
  for (const v1::Replica& replica : record.wish()) {
    const auto found = round.seen.find(replica.node());
    if (found == round.seen.end() || !found->second.complete ||
        !round.alive.contains(replica.node())) {
      continue;
    }
    // One that needs replacement may be what its leader's message made there before this order: it
    // becomes the voter then. The node refuses the order for any other.
    const v1::ReplicaReport* there = round.Replica(replica.node(), record.partition().id());
    if (there != nullptr && !there->needs_replacement()) continue;
    v1::CreateReplica& order = *round.decision.orders[replica.node()].add_create();
    order.set_partition(record.partition().id());
    order.set_replica(replica.id());
    order.set_first_token(record.partition().first_token());
    order.set_last_token(record.partition().last_token());
    *order.mutable_voters() = record.wish();
    v1::PartitionPlan plan;
    plan.set_formation(round.metadata.plan().formation());
    plan.set_partition(record.partition().id());
    plan.set_plan_version(record.plan_version());
    order.set_plan(plan.SerializeAsString());
    if (const v1::Split* origin = round.metadata.OriginOf(record.partition().id())) {
      *order.mutable_split() = *origin;
      order.set_campaigns(replica.node() == record.partition().leader_node());
    }
  }
}

// By the metadata's invariant 2 such a replica is no member and never will be; one with a number
// that is not given out yet comes from a decision that this coordinator has not heard of.
void Balancer::OrderDestruction(Round& round) const {
  for (const auto& [node, seen] : round.seen) {
    if (!round.alive.contains(node)) continue;
    for (const auto& [partition, report] : seen.replicas) {
      const auto found = round.metadata.partitions().find(partition);
      if (found == round.metadata.partitions().end()) continue;
      const v1::PartitionRecord& record = found->second;
      if (report.replica() > round.metadata.last_replica() ||
          round.metadata.IsSkippedReplica(report.replica()) ||
          FindReplica(record.wish(), report.replica()) != nullptr ||
          (record.has_move() && record.move().add_replica() == report.replica())) {
        continue;
      }
      v1::DestroyReplica& order = *round.decision.orders[node].add_destroy();
      order.set_partition(partition);
      order.set_replica(report.replica());
    }
  }
}

}  // namespace ringleader::coordinator
