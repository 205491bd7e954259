// Finds streams and shards by the names that the Streams API uses. Callbacks run on the DataPath's
// executor.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_STREAMS_STREAM_LOOKUP_H_
#define RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_STREAMS_STREAM_LOOKUP_H_

#include <string>

#include "dynamodb/request/stream_names.h"
#include "gateway/dynamodb/backend.h"
#include "gateway/dynamodb/operations/streams/stream_shards.h"

namespace ringleader::dynamodb {

// Returns "KEYS_ONLY" and so on.
std::string StreamViewName(meta::StreamView view);

// A stream, and a map that has the shards that it had at the same moment. The map is valid during
// the callback.
struct FoundStream {
  meta::Stream stream;
  const client::ClusterMap* map = nullptr;
};

// Asks the metadata leader. A missing stream is a ResourceNotFoundException.
void FindStream(Backend& backend, const StreamName& name, Callback<FoundStream> done);

struct FoundShard : FoundStream {
  StreamShard shard;
};

// Asks the metadata leader only if the map lacks the shard or the enabled stream.
void FindShard(Backend& backend, const StreamName& name, const std::string& shard_id,
               Callback<FoundShard> done);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_STREAMS_STREAM_LOOKUP_H_
