// The metadata command that replaces a sealed partition with its children.
#include <algorithm>
#include <utility>

#include "coordinator/metadata/metadata.h"
#include "coordinator/metadata/replay_gates.h"

namespace ringleader::coordinator {

const v1::Split* Metadata::OriginOf(uint64_t partition) const {
  for (const auto& [parent, split] : splits_) {
    if (split.lower() == partition || split.upper() == partition) return &split;
  }
  return nullptr;
}

uint64_t Metadata::AddChild(const v1::PartitionRecord& parent, uint64_t first_token,
                            uint64_t last_token) {
  last_partition_ = std::max<uint64_t>(last_partition_, plan_.partitions()) + 1;
  v1::PartitionRecord& record = partitions_[last_partition_];
  *record.mutable_wish() = parent.wish();
  for (v1::Replica& replica : *record.mutable_wish()) replica.set_id(++last_replica_);
  record.set_plan_version(1);
  v1::Partition& partition = *record.mutable_partition();
  partition.set_id(last_partition_);
  partition.set_first_token(first_token);
  partition.set_last_token(last_token);
  *partition.mutable_replicas() = record.wish();
  // Only a guess, as term 0 shows. This node stands for election first.
  partition.set_leader_node(parent.partition().leader_node());
  Changed(record);
  return last_partition_;
}

// A sealed partition serves nothing, so kPartitionsMax does not refuse this command. It limits the
// directives to seal instead.
CommandOutcome Metadata::Split(const v1::FinishSplit& command, int64_t time_ms) {
  if (!HasFeature(cluster_version_, replay::kSplits))
    return {v1::ERROR_VERSION, "splits need cluster version 6"};
  const auto found = partitions_.find(command.partition());
  if (found == partitions_.end() ||
      found->second.plan_version() != command.expected_plan_version() || found->second.has_move() ||
      found->second.has_recovery()) {
    return {v1::ERROR_CONFLICT, "the partition has a newer plan"};
  }
  const v1::PartitionRecord parent = found->second;
  const v1::Partition& range = parent.partition();
  const uint64_t token = command.seal().token();
  if (token <= range.first_token() || token > range.last_token())
    return {v1::ERROR_INVALID, "the token is outside the partition"};
  partitions_.erase(found);
  v1::Split& split = splits_[range.id()];
  split.set_parent(range.id());
  split.set_first_token(range.first_token());
  split.set_token(token);
  split.set_lower(AddChild(parent, range.first_token(), token - 1));
  split.set_upper(AddChild(parent, token, range.last_token()));
  for (const uint64_t child : {split.lower(), split.upper()})
    partitions_.at(child).mutable_partition()->set_split_for(command.reason());
  if (HasFeature(cluster_version_, replay::kSplitReasons)) split.set_reason(command.reason());
  split.set_seal_index(command.seal().index());
  split.set_last_table(catalog_.last_id());
  split.set_time_ms(time_ms);
  split.set_epoch(range.epoch());
  if (HasFeature(cluster_version_, replay::kClosingShards)) StartChildShards(range, split);
  if (HasFeature(cluster_version_, replay::kTrimmedRecords)) {
    split.set_map_version(version_);
  } else {
    removed_before_ = version_;
  }
  return {v1::ERROR_NONE, "", split.lower()};
}

// Watchers may keep the record. Only one that has missed the split needs a complete map.
CommandOutcome Metadata::ForgetSplit(uint64_t parent) {
  const auto split = splits_.extract(parent);
  if (split.empty()) return {v1::ERROR_NOT_FOUND, "there is no such split"};
  removed_before_ = std::max(removed_before_, split.mapped().map_version());
  return {};
}

}  // namespace ringleader::coordinator
