// Finds streams and shards by the names that the Streams API uses. Callbacks run on the DataPath's
// executor.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_STREAM_LOOKUP_H_
#define RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_STREAM_LOOKUP_H_

#include <string>

#include "client/routing/shards.h"
#include "gateway/dynamodb/backend.h"
#include "gateway/dynamodb/request/stream_names.h"

namespace ringleader::dynamodb {

// Returns "KEYS_ONLY" and so on.
std::string StreamViewName(meta::StreamView view);

// Asks the metadata leader. A missing stream is a ResourceNotFoundException.
void FindStream(Backend& backend, const StreamName& name, Callback<meta::Stream> done);

// Returns a request that names a shard, without a position.
data::v1::Request ShardRequest(const meta::Stream& stream, const client::Shard& shard);

struct FoundShard {
  data::v1::Request request;  // see ShardRequest
  meta::StreamView view = meta::STREAM_VIEW_NONE;
};

// Asks the metadata leader only if the map lacks the shard or the enabled stream.
void FindShard(Backend& backend, const StreamName& name, const std::string& shard_id,
               Callback<FoundShard> done);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_STREAM_LOOKUP_H_
