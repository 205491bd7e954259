#include "client/routing/reads/shards.h"

#include <algorithm>

namespace ringleader::client {
namespace {

// A sequence is a log index followed by this many bits (node/storage/index_records.h).
constexpr int kSequenceOrdinalBits = 21;

}  // namespace

uint64_t FirstSequenceAfter(uint64_t index) { return (index + 1) << kSequenceOrdinalBits; }

uint64_t FirstSequenceAfter(const coordinator::v1::Split& split) {
  return FirstSequenceAfter(split.seal_index());
}

std::map<uint64_t, Shard> ShardsOfStream(const ClusterMap& map, uint64_t stream) {
  std::map<uint64_t, Shard> shards;
  for (const coordinator::v1::Partition* partition : map.partitions()) {
    shards[partition->id()] = {.id = partition->id(), .first_token = partition->first_token()};
  }
  for (const auto& [id, split] : map.splits()) {
    if (split.last_table() < stream) continue;
    const uint64_t next_sequence = FirstSequenceAfter(split);
    Shard& parent = shards[id];
    parent.id = id;
    parent.first_token = split.first_token();
    parent.split_ms = std::max<int64_t>(split.time_ms(), 1);
    parent.last_sequence = next_sequence - 1;
    for (const uint64_t child : {split.lower(), split.upper()}) {
      shards[child].parent = id;
      shards[child].first_sequence = next_sequence;
    }
  }
  return shards;
}

}  // namespace ringleader::client
