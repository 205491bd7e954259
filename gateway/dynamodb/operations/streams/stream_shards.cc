#include "gateway/dynamodb/operations/streams/stream_shards.h"

#include <algorithm>
#include <map>

#include "client/routing/reads/shards.h"

namespace ringleader::dynamodb {
namespace {

using coordinator::v1::ShardStart;

// Multiplying by an odd number keeps the ids of a cluster's streams distinct.
uint64_t TagOfStream(const client::ClusterMap& map, uint64_t stream) {
  return map.formation() ^ (stream * 0x9e3779b97f4a7c15);
}

StreamShard ShardFrom(const client::ClusterMap& map, const coordinator::v1::Stream& stream,
                      const ShardStart& start, uint64_t first_token) {
  StreamShard shard{.name = {start.partition(), first_token},
                    .partition = start.partition(),
                    .after = start.index()};
  const bool is_older = start.last_table() < stream.id();
  if (is_older || start.time_ms() != 0) {
    shard.name.number = static_cast<uint64_t>(is_older ? stream.created_ms() : start.time_ms());
    shard.name.tag = TagOfStream(map, stream.id());
  }
  // The entry after a boundary can have a record with its lowest sequence, so the shard starts with
  // the boundary's own highest one.
  if (start.index() != 0) shard.first_sequence = client::FirstSequenceAfter(start.index()) - 1;
  return shard;
}

// Returns the stream's shards of one partition, oldest first.
std::vector<StreamShard> ShardsOfPartition(const client::ClusterMap& map,
                                           const coordinator::v1::Stream& stream,
                                           uint64_t partition, uint64_t first_token) {
  const coordinator::v1::Partition* const heir = map.FindByToken(first_token);
  const coordinator::v1::Split* const split = map.FindSplit(partition);
  if (heir == nullptr || heir->first_token() != first_token) return {};
  if (split == nullptr ? heir->id() != partition
                       : split->first_token() != first_token || split->last_table() < stream.id())
    return {};
  std::vector<StreamShard> shards;
  for (const ShardStart& start : heir->shards()) {
    const bool is_after_disabling = start.index() != 0 && stream.shards_through_ms() != 0 &&
                                    start.time_ms() > stream.shards_through_ms();
    if (start.partition() != partition || is_after_disabling) continue;
    if (start.last_table() < stream.id()) shards.clear();
    StreamShard shard = ShardFrom(map, stream, start, first_token);
    if (!shards.empty()) {
      shards.back().through = start.index();
      shards.back().last_sequence = shard.first_sequence - 1;
      shard.parent = shards.back().name;
    }
    shards.push_back(shard);
  }
  if (split != nullptr && !shards.empty()) {
    shards.back().through = split->seal_index();
    shards.back().last_sequence = client::FirstSequenceAfter(*split) - 1;
  }
  return shards;
}

}  // namespace

std::vector<StreamShard> ListStreamShards(const client::ClusterMap& map,
                                          const coordinator::v1::Stream& stream) {
  std::vector<StreamShard> all;
  std::map<uint64_t, ShardName> newest;  // by partition
  for (const auto& [id, whole] : client::ShardsOfStream(map, stream.id())) {
    std::vector<StreamShard> shards = ShardsOfPartition(map, stream, id, whole.first_token);
    if (shards.empty()) continue;
    newest[id] = shards.back().name;
    if (StreamShard& first = shards.front(); first.after == 0) {
      first.first_sequence = whole.first_sequence;
      if (newest.contains(whole.parent)) first.parent = newest.at(whole.parent);
    }
    all.insert(all.end(), shards.begin(), shards.end());
  }
  std::ranges::sort(all, {}, &StreamShard::name);
  return all;
}

std::optional<StreamShard> FindStreamShard(const client::ClusterMap& map,
                                           const coordinator::v1::Stream& stream,
                                           const ShardName& name) {
  const coordinator::v1::Partition* const heir = map.FindByToken(name.first_token);
  if (heir == nullptr) return std::nullopt;
  // Of the starts that give a stream its creation time, only the newest has a shard.
  uint64_t partition = name.number;
  for (const ShardStart& start : heir->shards()) {
    if (ShardFrom(map, stream, start, name.first_token).name == name) partition = start.partition();
  }
  for (const StreamShard& shard : ShardsOfPartition(map, stream, partition, name.first_token)) {
    if (shard.name == name) return shard;
  }
  return std::nullopt;
}

uint64_t FirstSequenceOf(const client::ClusterMap& map, const coordinator::v1::Stream& stream,
                         const StreamShard& shard) {
  if (shard.after != 0) return shard.first_sequence;
  return client::ShardsOfStream(map, stream.id())[shard.partition].first_sequence;
}

bool HasShardAfter(const client::ClusterMap& map, int64_t time_ms) {
  return std::ranges::any_of(map.partitions(), [time_ms](const auto* partition) {
    return !partition->shards().empty() && partition->shards().rbegin()->time_ms() > time_ms;
  });
}

data::v1::Request ShardRequest(const coordinator::v1::Stream& stream, const StreamShard& shard) {
  data::v1::Request request;
  data::v1::ReadChanges& read = *request.mutable_read_changes();
  read.set_table(stream.table_id());
  read.set_stream(stream.id());
  read.set_shard(shard.partition);
  read.set_first_token(shard.name.first_token);
  read.mutable_period()->set_after(shard.after);
  read.mutable_period()->set_through(shard.through);
  read.mutable_period()->set_is_last(stream.disabled_ms() != 0);
  return request;
}

}  // namespace ringleader::dynamodb
