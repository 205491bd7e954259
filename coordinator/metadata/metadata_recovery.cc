// The metadata commands that record progress and disputes, and recover from a lost quorum or full
// disks.
#include <algorithm>
#include <utility>

#include "coordinator/metadata/metadata.h"
#include "coordinator/metadata/replay_gates.h"

namespace ringleader::coordinator {
namespace {

// The lost coordinators may have committed commands that the survivor lacks. Its counters skip
// more than those commands can have used.
constexpr uint64_t kSkippedMapVersions = 1'000'000;
constexpr uint64_t kSkippedRevisions = 1'000'000;
constexpr uint64_t kSkippedNodeIds = 10;

CommandOutcome RecoveryIsStale() {
  return {v1::ERROR_CONFLICT, "the partition has a newer plan; run `ringctl recover` again"};
}

}  // namespace

bool Metadata::IsSkippedReplica(uint64_t replica) const {
  return std::ranges::any_of(skipped_replicas_, [replica](const v1::SkippedReplicas& skipped) {
    return skipped.first() <= replica && replica <= skipped.last();
  });
}

CommandOutcome Metadata::RecordProgress(const v1::RecordProgress& command) {
  for (int i = 0; i < std::min(command.nodes_size(), command.progress_size()); ++i) {
    const auto node = nodes_.find(command.nodes(i));
    if (node != nodes_.end())
      node->second.set_progress(std::max(node->second.progress(), command.progress(i)));
  }
  return {};
}

CommandOutcome Metadata::ApplyRecovery(const v1::Command& command) {
  if (!HasFeature(cluster_version_, replay::kDisputes))
    return {v1::ERROR_VERSION, "this command needs cluster version 9"};
  if (command.has_forget_split()) return ForgetSplit(command.forget_split());
  if (command.has_discard_stream()) return catalog_.DiscardStream(command.discard_stream());
  const auto found = partitions_.find(command.set_dispute().partition());
  if (found == partitions_.end()) return {v1::ERROR_NOT_FOUND, "there is no such partition"};
  found->second.clear_dispute();
  if (!command.set_dispute().holders().empty())
    *found->second.mutable_dispute() = command.set_dispute();
  return {};
}

CommandOutcome Metadata::RecoverPartitions(const v1::RecoverPartitions& command) {
  for (const v1::RecoverPartitions::Choice& choice : command.partitions()) {
    const auto found = partitions_.find(choice.recovery().force().partition());
    if (found == partitions_.end() ||
        found->second.plan_version() != choice.expected_plan_version())
      return RecoveryIsStale();
  }
  for (const uint64_t id : command.lost_nodes()) {
    const v1::NodeRecord* node = FindNode(id);
    if (node == nullptr || node->node().alive())
      return {v1::ERROR_CONFLICT, "a node has come back; run `ringctl recover` again"};
  }
  for (const uint64_t id : command.lost_nodes()) {
    v1::NodeRecord& node = nodes_.at(id);
    node.set_lost(true);
    node.mutable_node()->set_state(v1::NODE_STATE_REMOVED);
    Changed(node);
  }
  for (const v1::RecoverPartitions::Choice& choice : command.partitions()) {
    StartRecovery(partitions_.at(choice.recovery().force().partition()), choice.recovery());
  }
  return {};
}

// The desired replicas must name the survivor, or it would be destroyed.
void Metadata::StartRecovery(v1::PartitionRecord& record, v1::PartitionRecovery recovery) {
  recovery.mutable_force()->set_ignore_through(last_replica_);
  if (recovery.creates()) recovery.mutable_force()->set_replica(++last_replica_);
  auto& wish = *record.mutable_wish();
  auto place = std::ranges::find(wish, recovery.node(), &v1::Replica::node);
  if (place == wish.end())
    place = std::ranges::find(wish, record.move().remove_replica(), &v1::Replica::id);
  if (place == wish.end()) place = wish.begin();
  place->set_id(recovery.force().replica());
  place->set_node(recovery.node());
  record.clear_move();
  *record.mutable_recovery() = std::move(recovery);
  RestartShards(record);
  record.set_plan_version(record.plan_version() + 1);
}

// The other desired replicas get new ids that nothing has. The balancer therefore destroys the
// former members and replaces them with copies of the survivor. The survivor may lack table
// definitions.
CommandOutcome Metadata::FinishRecovery(const v1::EndMove& command) {
  const auto found = partitions_.find(command.partition());
  if (found == partitions_.end() ||
      found->second.plan_version() != command.expected_plan_version() ||
      !found->second.has_recovery()) {
    return RecoveryIsStale();
  }
  v1::PartitionRecord& record = found->second;
  for (v1::Replica& replica : *record.mutable_wish()) {
    if (replica.id() != record.recovery().force().replica()) replica.set_id(++last_replica_);
  }
  record.clear_recovery();
  record.set_plan_version(record.plan_version() + 1);
  catalog_.Republish(version_);
  return {};
}

// A coordinator without an incarnation has no place in the group until it rejoins with an empty
// directory.
CommandOutcome Metadata::RecoverCoordinators(uint64_t survivor) {
  if (!coordinators_.contains(survivor))
    return {v1::ERROR_NOT_FOUND, "there is no such coordinator"};
  last_coordinator_replica_ += kRecoverySkippedIds;
  lost_coordinators_.set_through(last_coordinator_replica_);
  lost_coordinators_.set_survivor(coordinators_.at(survivor).replica());
  for (auto& [id, record] : coordinators_) {
    if (id != survivor) record.set_incarnation(0);
  }
  coordinators_.at(survivor).clear_standby();
  coordinators_.at(survivor).clear_leaving();
  SkipLostCommands();
  return {};
}

void Metadata::SkipLostCommands() {
  v1::SkippedReplicas& skipped = skipped_replicas_.emplace_back();
  skipped.set_first(last_replica_ + 1);
  skipped.set_last(last_replica_ += kRecoverySkippedIds);
  catalog_.SkipIds(kRecoverySkippedIds);
  last_node_ += kSkippedNodeIds;
  version_ += kSkippedMapVersions;
  if (HasFeature(cluster_version_, replay::kSplits)) {
    last_partition_ = std::max<uint64_t>(last_partition_, plan_.partitions()) + kRecoverySkippedIds;
    removed_before_ = version_;
  }
  for (auto& [id, record] : nodes_) Changed(record);
  for (auto& [id, record] : partitions_) Changed(record);
  if (HasFeature(cluster_version_, replay::kIndexes)) catalog_.Republish(version_);
  if (roster_version_ != 0) RosterChanged();
  if (!HasFeature(cluster_version_, replay::kMetadataCopies)) return;
  // From now on, every copy that the nodes have counts as an older one.
  leaderships_.clear();
  revision_ += kSkippedRevisions;
}

}  // namespace ringleader::coordinator
