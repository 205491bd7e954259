#include "coordinator/metadata/metadata.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "coordinator/metadata/replay_gates.h"
#include "coordinator/metadata/server_labels.h"
#include "jobs/runner/record_keys.h"

namespace ringleader::coordinator {
namespace {

CommandOutcome Refuse(v1::Error error, std::string message, uint64_t id = 0) {
  return {error, std::move(message), id};
}

CommandOutcome Done(uint64_t id = 0) { return {v1::ERROR_NONE, "", id}; }

bool IsPowerOfTwo(uint64_t value) { return value != 0 && (value & (value - 1)) == 0; }

bool HasNode(const google::protobuf::RepeatedPtrField<v1::Replica>& replicas, uint64_t node) {
  return std::any_of(replicas.begin(), replicas.end(),
                     [node](const v1::Replica& replica) { return replica.node() == node; });
}

}  // namespace

std::string EncodeCommand(v1::Command command) {
  command.set_version(kCommandVersion);
  // A request's, perhaps: nested so deeply that nobody could read the command or the checkpoint, or
  // with a meaning for newer builds only.
  command.DiscardUnknownFields();
  return command.SerializeAsString();
}

absl::Status ValidatePlan(const v1::FormationPlan& plan) {
  if (plan.formation() == 0) return absl::InvalidArgumentError("the plan has no formation id");
  if (plan.incarnations_size() == 0 ||
      static_cast<size_t>(plan.incarnations_size()) > kCoordinatorsMax) {
    return absl::InvalidArgumentError("the plan names no coordinators, or too many");
  }
  const std::set<uint64_t> distinct(plan.incarnations().begin(), plan.incarnations().end());
  if (distinct.contains(0) || distinct.size() != static_cast<size_t>(plan.incarnations_size())) {
    return absl::InvalidArgumentError("the plan's incarnations are not distinct");
  }
  if (!IsPowerOfTwo(plan.partitions()) || plan.partitions() > kPartitionsMax) {
    return absl::InvalidArgumentError("the number of partitions is not a power of two up to 4096");
  }
  if (plan.replicas() == 0 || plan.replicas() > kReplicasMax) {
    return absl::InvalidArgumentError("the number of replicas is not 1 to 7");
  }
  return absl::OkStatus();
}

const v1::Replica* FindReplica(const google::protobuf::RepeatedPtrField<v1::Replica>& replicas,
                               uint64_t replica) {
  for (const v1::Replica& each : replicas) {
    if (each.id() == replica) return &each;
  }
  return nullptr;
}

absl::StatusOr<CommandOutcome> Metadata::Apply(absl::string_view command_bytes) {
  v1::Command command;
  if (!command.ParseFromArray(command_bytes.data(), static_cast<int>(command_bytes.size()))) {
    return absl::DataLossError("malformed metadata command");
  }
  if (command.version() != kCommandVersion || command.kind_case() == v1::Command::KIND_NOT_SET) {
    return absl::FailedPreconditionError(
        "a metadata command of a newer version: this coordinator has to be upgraded");
  }
  return Apply(command);
}

CommandOutcome Metadata::Apply(const v1::Command& command) {
  if (!formed() && command.kind_case() != v1::Command::kFoundCluster) {
    return Refuse(v1::ERROR_UNAVAILABLE, "the cluster is not formed yet");
  }
  if (CommandOutcome allowed = TableCatalog::CheckVersion(command, cluster_version_);
      !allowed.ok()) {
    return allowed;
  }
  CommandOutcome outcome = Dispatch(command);
  if (outcome.ok() && HasFeature(cluster_version_, replay::kClosingShards)) {
    const bool is_new = command.has_raise_version() || command.has_restore_metadata();
    if (is_new) StartFirstShards(command.time_ms());
    if (is_new || command.has_table_active() || command.has_finish_table_update())
      catalog_.EstablishStreams();
  }
  if (outcome.ok() && !leaderships_.empty() && !command.has_record_progress()) ++revision_;
  return outcome;
}

CommandOutcome Metadata::Dispatch(const v1::Command& command) {
  switch (command.kind_case()) {
    case v1::Command::kSetReplicas:
    case v1::Command::kChangeRoster:
    case v1::Command::kBeginLeadership:
    case v1::Command::kRestoreMetadata:
      return ApplySizeChange(command);
    case v1::Command::kForgetSplit:
    case v1::Command::kSetDispute:
    case v1::Command::kDiscardStream:
      return ApplyRecovery(command);
    case v1::Command::kRecordBoundaries:
    case v1::Command::kAgeShards:
      return ApplyShards(command);
    case v1::Command::kFoundCluster:
      return FoundCluster(command.found_cluster());
    case v1::Command::kRecordProgress:
      return RecordProgress(command.record_progress());
    case v1::Command::kRecoverPartitions:
      return RecoverPartitions(command.recover_partitions());
    case v1::Command::kFinishRecovery:
      return FinishRecovery(command.finish_recovery());
    case v1::Command::kRecoverCoordinators:
      return RecoverCoordinators(command.recover_coordinators());
    case v1::Command::kFinishSplit:
      return Split(command.finish_split(), command.time_ms());
    case v1::Command::kRejoinCoordinator:
      return Rejoin(command.rejoin_coordinator());
    case v1::Command::kRegisterNode:
      return RegisterNode(command.register_node());
    case v1::Command::kSetNodeState:
      return SetState(command.set_node_state());
    case v1::Command::kSetNodeAlive:
      return SetAlive(command.set_node_alive());
    case v1::Command::kFormPartitions:
      return Form(command.form_partitions());
    case v1::Command::kRecordReport:
      return Record(command.record_report());
    case v1::Command::kPlanMove:
      return Plan(command.plan_move());
    case v1::Command::kFinishMove:
      return Finish(command.finish_move());
    case v1::Command::kAbortMove:
      return Abort(command.abort_move());
    case v1::Command::kCreateTable:
    case v1::Command::kDeleteTable:
      return catalog_.CreateOrDelete(command, version_);
    case v1::Command::kTableActive:
      return catalog_.FinishCreation(command.table_active(), version_);
    case v1::Command::kUpdateTable:
      return catalog_.Update(command.update_table(), command.time_ms(), version_, cluster_version_);
    case v1::Command::kFinishTableUpdate:
      return catalog_.FinishUpdate(command.finish_table_update(), version_);
    case v1::Command::kTableGone:
      return catalog_.FinishDeletion(command.table_gone(), version_, cluster_version_);
    case v1::Command::kDescribeCoordinator:
      return Describe(command.describe_coordinator());
    case v1::Command::kRaiseVersion:
      return Raise(command.raise_version());
    case v1::Command::kChangeAccess:
      if (HasFeature(cluster_version_, replay::kIam)) return access_.Apply(command.change_access());
      return Refuse(v1::ERROR_VERSION, "access records need cluster version 5");
    case v1::Command::kChangeJobs:
      return ChangeJobs(command.change_jobs(), command.time_ms());
    case v1::Command::KIND_NOT_SET:
      break;
  }
  return Refuse(v1::ERROR_INVALID, "an empty command");
}

CommandOutcome Metadata::ChangeJobs(const v1::ChangeJobs& command, int64_t time_ms) {
  if (!HasFeature(cluster_version_, replay::kJobRecords))
    return Refuse(v1::ERROR_VERSION, "job records need cluster version 7");
  CommandOutcome outcome = jobs_.Check(command);
  const v1::TableRecord* const named = FindTable(command.delete_table().name());
  const bool is_gone = command.has_delete_table() &&
                       (named == nullptr || named->table().id() != command.delete_table().id());
  const std::optional<v1::Command> other = OtherCommandOf(command, time_ms);
  if (outcome.ok() && other.has_value() && !is_gone) outcome = Apply(*other);
  if (outcome.ok()) jobs_.Apply(command);
  // The access catalog holds the region's name, and follows the version of the map.
  if (outcome.ok() && HasFeature(cluster_version_, replay::kRegionCondition) &&
      std::ranges::count(command.records(), jobs::kRegionNameKey, &v1::JobRecord::key) > 0) {
    ++version_;
  }
  return outcome;
}

// --- Coordinators and nodes ---------------------------------------------------------------------

CommandOutcome Metadata::FoundCluster(const v1::FormationPlan& plan) {
  if (formed()) {
    return plan.formation() == plan_.formation()
               ? Done(plan.formation())
               : Refuse(v1::ERROR_CONFLICT, "the cluster is formed by another plan");
  }
  if (const absl::Status status = ValidatePlan(plan); !status.ok()) {
    return Refuse(v1::ERROR_INVALID, std::string(status.message()));
  }
  plan_ = plan;
  cluster_version_ = std::max(plan.cluster_version(), kClusterVersionFirst);
  for (int i = 0; i < plan.incarnations_size(); ++i) {
    const auto id = static_cast<uint64_t>(i) + 1;
    v1::CoordinatorRecord& record = coordinators_[id];
    record.set_id(id);
    record.set_incarnation(plan.incarnations(i));
    record.set_replica(id);
  }
  last_coordinator_replica_ = coordinators_.size();
  ++version_;
  return Done(plan.formation());
}

CommandOutcome Metadata::Rejoin(const v1::RejoinCoordinator& command) {
  const auto found = coordinators_.find(command.coordinator());
  if (found == coordinators_.end() || command.incarnation() == 0) {
    return Refuse(v1::ERROR_NOT_FOUND, "there is no such coordinator in this cluster");
  }
  v1::CoordinatorRecord& record = found->second;
  if (record.incarnation() != command.incarnation()) {
    record.set_incarnation(command.incarnation());
    record.set_replica(++last_coordinator_replica_);
    // Another disk, and maybe another build: it has to say itself what it runs.
    record.clear_version();
    record.clear_versions();
    if (roster_version_ != 0) RosterChanged();
  }
  return Done(record.replica());
}

// A forgotten node that returns is still refused, because its directory names this cluster.
CommandOutcome Metadata::MakeRoomForNode() {
  std::set<uint64_t> removed;
  for (const auto& [id, record] : nodes_) {
    if (record.node().state() == v1::NODE_STATE_REMOVED &&
        HasFeature(cluster_version_, replay::kForgottenNodes))
      removed.insert(id);
  }
  if (nodes_.size() - removed.size() >= kNodesMax) {
    return Refuse(v1::ERROR_UNAVAILABLE, "there are as many nodes as a cluster may have");
  }
  if (removed.size() < kNodesMax) return Done();
  for (const auto& [id, record] : partitions_) {
    for (const v1::Replica& replica : record.wish()) removed.erase(replica.node());
    for (const v1::Replica& replica : record.partition().replicas()) removed.erase(replica.node());
    removed.erase(record.move().add_node());
  }
  while (removed.size() > kNodesMax / 2) nodes_.erase(removed.extract(removed.begin()).value());
  removed_before_ = ++version_;
  return Done();
}

CommandOutcome Metadata::RegisterNode(const v1::RegisterRequest& command) {
  if (command.incarnation() == 0 || command.address().empty()) {
    return Refuse(v1::ERROR_INVALID, "a node registers with an incarnation and an address");
  }
  if (command.formation() != 0 && command.formation() != plan_.formation()) {
    return Refuse(v1::ERROR_CONFLICT,
                  absl::StrCat("this node belongs to another cluster: its data is of cluster ",
                               command.formation(), ", and this is cluster ", plan_.formation()));
  }
  if (const VersionRange versions = VersionsOf(command.versions());
      !versions.Holds(cluster_version_)) {
    return Refuse(v1::ERROR_VERSION,
                  absl::StrCat("this build runs cluster versions ", versions.Text(),
                               ", and the cluster is at version ", cluster_version_,
                               versions.newest < cluster_version_
                                   ? ": a newer build has to be installed"
                                   : ": raise it by `ringctl cluster version --raise` first"));
  }
  v1::NodeRecord* record = nullptr;
  for (auto& [id, known] : nodes_) {
    if (known.incarnation() == command.incarnation()) record = &known;
  }
  if (record != nullptr && record->node().state() == v1::NODE_STATE_REMOVED) {
    return Refuse(v1::ERROR_CONFLICT, "this node was removed; it can return with an empty disk",
                  record->node().id());
  }
  if (record == nullptr && command.formation() != 0) {
    return Refuse(v1::ERROR_CONFLICT, "this cluster does not know this node any more");
  }
  if (record == nullptr) {
    if (CommandOutcome room = MakeRoomForNode(); !room.ok()) return room;
    record = &nodes_[++last_node_];
    record->set_incarnation(command.incarnation());
    record->mutable_node()->set_id(last_node_);
  }
  v1::Node wanted = record->node();
  wanted.set_address(command.address());
  // An older coordinator drops the name, and its copy of the metadata would then differ.
  if (HasFeature(cluster_version_, replay::kServerNames)) wanted.set_name(command.name());
  wanted.set_zone(command.zone());
  wanted.set_admin_address(command.admin_address());
  wanted.set_version(command.version());
  wanted.clear_versions();
  if (command.has_versions()) *wanted.mutable_versions() = command.versions();
  wanted.set_alive(true);
  // Whoever was at this address is not there any more: its disk was replaced.
  for (auto& [id, other] : nodes_) {
    if (id == wanted.id() || other.node().address() != command.address() || !other.node().alive()) {
      continue;
    }
    other.mutable_node()->set_alive(false);
    Changed(other);
  }
  if (wanted.SerializeAsString() != record->node().SerializeAsString() || record->changed() == 0) {
    *record->mutable_node() = std::move(wanted);
    Changed(*record);
  }
  return Done(record->node().id());
}

CommandOutcome Metadata::SetState(const v1::SetNodeState& command) {
  const auto found = nodes_.find(command.node());
  if (found == nodes_.end()) return Refuse(v1::ERROR_NOT_FOUND, "there is no such node");
  v1::Node& node = *found->second.mutable_node();
  if (node.state() == command.to()) return Done(command.node());
  if (node.state() == v1::NODE_STATE_REMOVED) {
    return Refuse(v1::ERROR_CONFLICT,
                  absl::StrCat(NodeLabel(*this, command.node()),
                               " has been removed. `ringctl node list` shows the current ids"));
  }
  if (node.state() != command.from()) {
    return Refuse(v1::ERROR_CONFLICT, "the node is in another state by now");
  }
  node.set_state(command.to());
  Changed(found->second);
  return Done(command.node());
}

CommandOutcome Metadata::SetAlive(const v1::SetNodeAlive& command) {
  const auto found = nodes_.find(command.node());
  if (found == nodes_.end()) return Refuse(v1::ERROR_NOT_FOUND, "there is no such node");
  if (found->second.node().alive() != command.alive()) {
    found->second.mutable_node()->set_alive(command.alive());
    Changed(found->second);
  }
  return Done(command.node());
}

// --- Partitions ---------------------------------------------------------------------------------

CommandOutcome Metadata::Form(const v1::FormPartitions& command) {
  if (!partitions_.empty()) return Refuse(v1::ERROR_CONFLICT, "the partitions are formed already");
  if (static_cast<uint32_t>(command.partitions_size()) != plan_.partitions()) {
    return Refuse(v1::ERROR_INVALID, "the number of partitions is not the formation plan's");
  }
  for (const v1::FirstReplicas& first : command.partitions()) {
    const std::set<uint64_t> distinct(first.nodes().begin(), first.nodes().end());
    if (distinct.size() != replicas() ||
        distinct.size() != static_cast<size_t>(first.nodes_size())) {
      return Refuse(v1::ERROR_INVALID, "a partition has the wrong number of replicas");
    }
    for (const uint64_t node : distinct) {
      const v1::NodeRecord* record = FindNode(node);
      if (record == nullptr || record->node().state() != v1::NODE_STATE_UP) {
        return Refuse(v1::ERROR_CONFLICT,
                      absl::StrCat(NodeLabel(*this, node), " takes no replicas"));
      }
    }
  }
  // 2^64 tokens in equal ranges, without ever writing 2^64.
  const uint64_t width_less_one = UINT64_MAX / plan_.partitions();
  uint64_t first_token = 0;
  for (const v1::FirstReplicas& first : command.partitions()) {
    const uint64_t id = partitions_.size() + 1;
    v1::PartitionRecord& record = partitions_[id];
    v1::Partition& partition = *record.mutable_partition();
    partition.set_id(id);
    partition.set_first_token(first_token);
    partition.set_last_token(first_token + width_less_one);
    first_token += width_less_one + 1;
    for (const uint64_t node : first.nodes()) {
      v1::Replica& replica = *partition.add_replicas();
      replica.set_id(++last_replica_);
      replica.set_node(node);
      replica.set_voter(true);
    }
    *record.mutable_wish() = partition.replicas();
    if (HasFeature(cluster_version_, replay::kClosingShards))
      partition.add_shards()->set_partition(id);
    record.set_plan_version(1);
    Changed(record);
  }
  CHECK_EQ(partitions_.rbegin()->second.partition().last_token(), UINT64_MAX);
  return Done();
}

CommandOutcome Metadata::Record(const v1::RecordReport& command) {
  const auto found = partitions_.find(command.partition());
  if (found == partitions_.end()) return Refuse(v1::ERROR_NOT_FOUND, "no such partition");
  v1::Partition& partition = *found->second.mutable_partition();
  const bool newer_leader = command.term() > partition.leader_term();
  const bool newer_members =
      command.members_size() > 0 &&
      (command.configuration_version() > partition.epoch() ||
       (partition.leader_term() == 0 && command.configuration_version() == partition.epoch()));
  if (!newer_leader && !newer_members) {
    return Refuse(v1::ERROR_CONFLICT, "a newer report was recorded before");
  }
  if (newer_leader) {
    partition.set_leader_term(command.term());
    partition.set_leader_node(command.leader_node());
  }
  if (newer_members) {
    partition.set_epoch(command.configuration_version());
    *partition.mutable_replicas() = command.members();
  }
  Changed(found->second);
  return Done(command.partition());
}

CommandOutcome Metadata::Plan(const v1::PlanMove& command) {
  const auto found = partitions_.find(command.partition());
  if (found == partitions_.end()) return Refuse(v1::ERROR_NOT_FOUND, "no such partition");
  v1::PartitionRecord& record = found->second;
  const bool fits = record.plan_version() == command.expected_plan_version() &&
                    !record.has_move() && !record.has_recovery();
  if (!fits && !MUTANT("plans-unfenced")) {
    return Refuse(v1::ERROR_CONFLICT, "the partition has a newer plan");
  }
  // A move without one of its sides is allowed only towards the desired number of replicas.
  const auto size = static_cast<uint32_t>(record.wish_size());
  const bool only_adds = command.remove_replica() == 0 && size < replicas();
  const bool only_removes = command.add_node() == 0 && size > replicas();
  const v1::NodeRecord* node = FindNode(command.add_node());
  if (!only_removes && (node == nullptr || node->node().state() != v1::NODE_STATE_UP)) {
    return Refuse(v1::ERROR_INVALID, "the new replica's node takes no replicas");
  }
  const v1::Replica* removed = FindReplica(record.wish(), command.remove_replica());
  if (removed == nullptr && !only_adds) return Refuse(v1::ERROR_NOT_FOUND, "no such replica");
  const uint64_t remove_node = only_adds ? 0 : removed->node();
  if (command.add_node() != remove_node && HasNode(record.wish(), command.add_node())) {
    return Refuse(v1::ERROR_INVALID, "the node has a replica of this partition already");
  }
  v1::MoveRecord& move = *record.mutable_move();
  if (!only_removes) move.set_add_replica(++last_replica_);
  move.set_add_node(command.add_node());
  move.set_remove_replica(command.remove_replica());
  move.set_remove_node(remove_node);
  move.set_reason(command.reason());
  ++move_counts_.planned;
  record.set_plan_version(record.plan_version() + 1);
  return Done(move.add_replica());
}

CommandOutcome Metadata::Finish(const v1::EndMove& command) {
  const auto found = partitions_.find(command.partition());
  if (found == partitions_.end()) return Refuse(v1::ERROR_NOT_FOUND, "no such partition");
  v1::PartitionRecord& record = found->second;
  if (record.plan_version() != command.expected_plan_version() || !record.has_move()) {
    return Refuse(v1::ERROR_CONFLICT, "the partition has a newer plan");
  }
  const v1::MoveRecord move = record.move();
  const auto& members = record.partition().replicas();
  const v1::Replica* added = FindReplica(members, move.add_replica());
  const bool gone = FindReplica(members, move.remove_replica()) == nullptr;
  // An abort may come too late: then the move is done.
  const bool done = gone && (move.add_replica() == 0 || (added != nullptr && added->voter()));
  const bool undone = move.aborting() && added == nullptr;
  if (!done && !undone) {
    return Refuse(v1::ERROR_CONFLICT, "the group's members do not show the end of the move");
  }
  auto& wish = *record.mutable_wish();
  const auto removed = std::find_if(wish.begin(), wish.end(), [&](const v1::Replica& replica) {
    return replica.id() == move.remove_replica();
  });
  if (done && added != nullptr) *(removed == wish.end() ? wish.Add() : &*removed) = *added;
  if (done && added == nullptr && removed != wish.end()) wish.erase(removed);
  ++(done ? move_counts_.finished : move_counts_.undone);
  record.clear_move();
  record.set_plan_version(record.plan_version() + 1);
  return Done(command.partition());
}

CommandOutcome Metadata::Abort(const v1::EndMove& command) {
  const auto found = partitions_.find(command.partition());
  if (found == partitions_.end()) return Refuse(v1::ERROR_NOT_FOUND, "no such partition");
  v1::PartitionRecord& record = found->second;
  if (record.plan_version() != command.expected_plan_version() || !record.has_move() ||
      record.move().aborting()) {
    return Refuse(v1::ERROR_CONFLICT, "the partition has a newer plan");
  }
  const v1::Replica* added =
      FindReplica(record.partition().replicas(), record.move().add_replica());
  if (added != nullptr && added->voter()) {
    return Refuse(v1::ERROR_CONFLICT, "the new replica votes: the move can only be finished");
  }
  const v1::Replica* removed =
      FindReplica(record.partition().replicas(), record.move().remove_replica());
  if (record.move().add_replica() == 0 && (removed == nullptr || !removed->voter())) {
    return Refuse(v1::ERROR_CONFLICT, "the replica no longer votes: the move can only be finished");
  }
  record.mutable_move()->set_aborting(true);
  record.set_plan_version(record.plan_version() + 1);
  return Done(command.partition());
}

}  // namespace ringleader::coordinator
