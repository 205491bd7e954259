// The shards that the Streams API shows for a stream, as a cluster map has them. A shard is one
// partition over one period (node/shards.md). Pure functions.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_STREAMS_STREAM_SHARDS_H_
#define RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_STREAMS_STREAM_SHARDS_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "client/routing/map.h"
#include "dynamodb/request/stream_names.h"

namespace ringleader::dynamodb {

struct StreamShard {
  ShardName name;
  uint64_t partition = 0;
  uint64_t after = 0;    // the log index of the boundary that it follows; 0: none
  uint64_t through = 0;  // the log index of the boundary or seal that ends it; 0: none yet
  // StartingSequenceNumber, which no record has, and EndingSequenceNumber.
  uint64_t first_sequence = 0;
  std::optional<uint64_t> last_sequence = std::nullopt;
  std::optional<ShardName> parent = std::nullopt;  // if that is still listed
};

// Returns the listed shards by name.
std::vector<StreamShard> ListStreamShards(const client::ClusterMap& map,
                                          const coordinator::v1::Stream& stream);

// Returns one shard without looking at other partitions. If it is the first of its partition, it
// therefore has neither `parent` nor `first_sequence`.
std::optional<StreamShard> FindStreamShard(const client::ClusterMap& map,
                                           const coordinator::v1::Stream& stream,
                                           const ShardName& name);

// Returns the StartingSequenceNumber of a shard that FindStreamShard has returned.
uint64_t FirstSequenceOf(const client::ClusterMap& map, const coordinator::v1::Stream& stream,
                         const StreamShard& shard);

// Returns true if the map has a shard that started after `time_ms`.
bool HasShardAfter(const client::ClusterMap& map, int64_t time_ms);

// Returns a request that reads the shard, without a position.
data::v1::Request ShardRequest(const coordinator::v1::Stream& stream, const StreamShard& shard);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_STREAMS_STREAM_SHARDS_H_
