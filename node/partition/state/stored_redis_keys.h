// Reads the Redis keys in a replica's store. An error is the store's.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_STATE_STORED_REDIS_KEYS_H_
#define RINGLEADER_NODE_PARTITION_STATE_STORED_REDIS_KEYS_H_

#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "model/codec/key_codec.h"
#include "node/storage/store.h"
#include "redis/items/item_format.h"

namespace ringleader {

struct StoredRedisKey {
  redis::KeyWeight weight;  // empty if the item has an unknown format
  uint64_t item_version = 0;
  int64_t written_ms = 0;
  int64_t counts_through_ms = 0;  // as in KeyTally
};

// Returns true for a page or another item that is not a key.
bool IsRedisRecord(const model::DecodedKey& key);
absl::StatusOr<StoredRedisKey> DecodeRedisKey(absl::string_view value);

// Visits the keys of a range until `visit` returns false or about `bytes_max` have been read.
// Returns the store key of the last item that it has read, or nothing at the end of the range.
absl::StatusOr<std::optional<std::string>> VisitRedisKeys(
    Store& store, const model::KeyRange& range, uint64_t bytes_max,
    absl::FunctionRef<bool(const StoredRedisKey&)> visit);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_STORED_REDIS_KEYS_H_
