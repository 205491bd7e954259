// The metadata's lists of the shards of the DynamoDB Streams API (node/shards.md).
#include <algorithm>
#include <map>
#include <vector>

#include "common/probes/rare_branches.h"
#include "coordinator/metadata/metadata.h"
#include "coordinator/metadata/replay_gates.h"

namespace ringleader::coordinator {

CommandOutcome Metadata::ApplyShards(const v1::Command& command) {
  if (!HasFeature(cluster_version_, replay::kClosingShards))
    return {v1::ERROR_VERSION, "this command needs cluster version 10"};
  if (command.has_age_shards()) {
    AgeShards(command.age_shards());
  } else {
    RecordBoundaries(command.record_boundaries(), command.time_ms());
  }
  return {};
}

// Lists the shards that the gateways have shown below version 10. They have no time, so they keep
// their ids.
void Metadata::StartFirstShards(int64_t time_ms) {
  std::map<uint64_t, std::vector<uint64_t>> listed;  // partitions by first token, oldest first
  for (const auto& [parent, split] : splits_) {
    if (split.time_ms() >= time_ms - 2 * kStreamRetentionMs || listed.contains(split.first_token()))
      listed[split.first_token()].push_back(parent);
  }
  for (auto& [id, record] : partitions_) {
    v1::Partition& partition = *record.mutable_partition();
    if (!partition.shards().empty()) continue;
    listed[partition.first_token()].push_back(id);
    for (const uint64_t each : listed[partition.first_token()]) {
      v1::ShardStart& start = *partition.add_shards();
      start.set_partition(each);
      start.set_last_table(catalog_.last_id());
      start.set_age_s(shard_clock_.age_s());
    }
    record.set_period_began_ms(time_ms);
    Changed(record);
  }
}

// A stream's first shards have the stream's creation time, so a child must be later than that too.
v1::ShardStart Metadata::NextShardStart(int64_t time_ms) {
  time_ms = std::max(time_ms, shard_clock_.newest_ms() + 1);
  for (const auto& [id, stream] : streams().all())
    time_ms = std::max(time_ms, stream.created_ms() + 1);
  shard_clock_.set_newest_ms(time_ms);
  v1::ShardStart start;
  start.set_time_ms(time_ms);
  start.set_last_table(catalog_.last_id());
  start.set_age_s(shard_clock_.age_s());
  return start;
}

void Metadata::StartChildShards(const v1::Partition& parent, const v1::Split& split) {
  *partitions_.at(split.lower()).mutable_partition()->mutable_shards() = parent.shards();
  v1::ShardStart start = NextShardStart(split.time_ms());
  for (const uint64_t child : {split.lower(), split.upper()}) {
    start.set_partition(child);
    *partitions_.at(child).mutable_partition()->add_shards() = start;
    partitions_.at(child).set_period_began_ms(split.time_ms());
  }
}

// The log of a recovered partition may end before its boundaries, so that new records would fall
// into closed shards. One new shard with all of the partition's records replaces them.
void Metadata::RestartShards(v1::PartitionRecord& record) {
  auto& shards = *record.mutable_partition()->mutable_shards();
  if (shards.empty() || shards.rbegin()->index() == 0) return;
  const uint64_t id = record.partition().id();
  while (!shards.empty() && shards.rbegin()->partition() == id) shards.RemoveLast();
  v1::ShardStart& start = *shards.Add() = NextShardStart(record.period_began_ms());
  start.set_partition(id);
  Changed(record);
}

void Metadata::RecordBoundaries(const v1::RecordBoundaries& command, int64_t time_ms) {
  catalog_.EndDisabledShards(shard_clock_.newest_ms());
  v1::ShardStart start = NextShardStart(time_ms);
  for (const v1::RecordBoundaries::Boundary& boundary : command.boundaries()) {
    const auto found = partitions_.find(boundary.partition());
    if (found == partitions_.end()) continue;
    v1::PartitionRecord& record = found->second;
    auto& shards = *record.mutable_partition()->mutable_shards();
    if (record.plan_version() != boundary.expected_plan_version() || shards.empty() ||
        shards.rbegin()->index() >= boundary.index())
      continue;
    start.set_partition(boundary.partition());
    start.set_index(boundary.index());
    *shards.Add() = start;
    record.set_period_began_ms(time_ms);
    Changed(record);
  }
}

// A shard closes when the next one in its list starts. No child closes before its parent, so no
// child is forgotten before it.
void Metadata::AgeShards(const v1::AgeShards& command) {
  shard_clock_.set_age_s(std::max(shard_clock_.age_s(), command.age_s()));
  for (auto& [id, record] : partitions_) {
    auto& shards = *record.mutable_partition()->mutable_shards();
    int old = 0;
    while (old + 1 < shards.size() &&
           shards[old + 1].age_s() + command.listed_s() < shard_clock_.age_s())
      ++old;
    if (old == 0) continue;
    RARE_BRANCH("stream: a closed shard is forgotten");
    shards.DeleteSubrange(0, old);
    Changed(record);
  }
}

}  // namespace ringleader::coordinator
