// The positions of a bucket's feed: their text, and whether a cluster can continue from one.
// Only the executor may call the functions that take a map.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_FEED_FEED_POSITION_H_
#define RINGLEADER_CLIENT_KEY_VALUE_FEED_FEED_POSITION_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "client/key_value/prefixes/bucket_prefix.h"
#include "client/routing/map.h"
#include "ringleader/data/v1/feed.pb.h"

namespace ringleader::key_value {

using FeedPosition = data::v1::BucketFeedPosition;

// The text is Base64 for URLs, and has a checksum.
std::string TextOfPosition(const FeedPosition& position);
// Fails with kValidation if the text is damaged, or of another bucket or prefix.
absl::StatusOr<FeedPosition> ParsePosition(absl::string_view text, const BucketPrefix& prefix);

// Returns the token of all keys of an ordered bucket.
model::Token TokenOfOrderedKeys(const FeedPosition& position);

// Returns the position before the present entries. The table must have a stream.
FeedPosition FirstPosition(const BucketPrefix& prefix, const client::ClusterMap& map,
                           const model::TableSchema& table);

// These fail with kTrimmed if changes after the position are gone, and with kUnavailable if the map
// is older than the position.
absl::Status CheckPosition(const FeedPosition& position, const client::ClusterMap& map,
                           const model::TableSchema& table);
absl::Status CheckShard(const FeedPosition::Shard& shard, const client::ClusterMap& map);
// Fails with kTrimmed if `ringctl recover` may have undone changes of the shard, whose sequences
// are then used again. Otherwise it notes the shard's epoch.
absl::Status CheckEpoch(FeedPosition::Shard& shard, const client::ClusterMap& map);

// Returns kTrimmed with the cause, and the way on.
absl::Status PositionIsLost(absl::string_view cause);

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_FEED_FEED_POSITION_H_
