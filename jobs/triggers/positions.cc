#include "jobs/triggers/positions.h"

#include <algorithm>
#include <map>

#include "client/routing/shards.h"

namespace ringleader::triggers {

data::v1::Request ShardRead(const v1::Stream& stream, const v1::TriggerProgress::Shard& shard) {
  data::v1::Request request;
  request.set_unmetered(true);
  request.set_timeout_ms(3000);
  data::v1::ReadChanges& read = *request.mutable_read_changes();
  read.set_table(stream.table_id());
  read.set_stream(stream.id());
  read.set_shard(shard.id());
  read.set_first_token(shard.first_token());
  read.set_sequence(shard.next());
  if (shard.next() != 0) read.set_start(data::v1::ReadChanges::START_AT);
  return request;
}

absl::Status Regroup(const client::ClusterMap& map, v1::StoredTrigger& trigger) {
  const auto shards = client::ShardsOfStream(map, trigger.stream().id());
  std::map<uint64_t, v1::TriggerProgress::Shard> slowest;
  for (const v1::TriggerProgress::Shard& position : trigger.progress().shards()) {
    if (!shards.contains(position.id()))
      return absl::UnavailableError("the cluster map does not show all shards yet");
    v1::TriggerProgress::Shard& known = slowest.emplace(position.id(), position).first->second;
    if (position.next() < known.next()) known = position;
  }
  trigger.mutable_progress()->clear_shards();
  const uint32_t groups = std::max(trigger.definition().parallel_batches(), 1U);
  for (auto& [id, position] : slowest) {
    // A group that is still in an ancestor has to reach this shard again.
    uint64_t ancestor = shards.at(id).parent;
    while (ancestor != 0 && !slowest.contains(ancestor)) ancestor = shards.at(ancestor).parent;
    if (ancestor != 0) continue;
    for (uint32_t group = 0; group < groups; ++group) {
      position.set_key_group(group);
      *trigger.mutable_progress()->add_shards() = position;
    }
  }
  return absl::OkStatus();
}

}  // namespace ringleader::triggers
