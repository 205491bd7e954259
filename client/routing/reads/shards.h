// The shards of a stream, as a cluster map shows them. Each partition that has existed since the
// stream was created is one shard. A split closes the parent's shard, and the children's continue
// it, so a reader must finish a parent before it reads the children.
#ifndef RINGLEADER_CLIENT_ROUTING_READS_SHARDS_H_
#define RINGLEADER_CLIENT_ROUTING_READS_SHARDS_H_

#include <cstdint>
#include <map>

#include "client/routing/map.h"

namespace ringleader::client {

struct Shard {
  uint64_t id = 0;
  uint64_t first_token = 0;
  uint64_t parent = 0;          // 0: its parent, if it has one, is no shard of this stream
  uint64_t first_sequence = 0;  // no record has a lower one
  int64_t split_ms = 0;         // when it split; 0: it has not
  uint64_t last_sequence = 0;   // if it has split: no record has a higher one
};

// Returns the shards by id. A parent has a lower id than its children.
std::map<uint64_t, Shard> ShardsOfStream(const ClusterMap& map, uint64_t stream);

// Returns the lowest sequence that a record after the log entry at `index` can have.
uint64_t FirstSequenceAfter(uint64_t index);
// Returns the lowest sequence that a record of the split's children can have.
uint64_t FirstSequenceAfter(const coordinator::v1::Split& split);

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_ROUTING_READS_SHARDS_H_
