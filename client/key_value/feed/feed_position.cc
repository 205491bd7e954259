#include "client/key_value/feed/feed_position.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "client/key_value/bucket_items.h"
#include "common/base/coding.h"
#include "common/base/crc32c.h"
#include "common/process/recovery_margin.h"
#include "model/codec/key_codec.h"

namespace ringleader::key_value {
namespace {

uint32_t SubjectOfFeed(const BucketPrefix& prefix) {
  return crc32c::Value(absl::StrCat(prefix.bucket, "/", prefix.text));
}

absl::Status MapIsBehind() {
  return MakeError(ErrorKind::kUnavailable, "the position is newer than the known cluster map");
}

}  // namespace

std::string TextOfPosition(const FeedPosition& position) {
  std::string bytes = position.SerializeAsString();
  PutFixed32(crc32c::Value(bytes), bytes);
  return absl::WebSafeBase64Escape(bytes);
}

absl::StatusOr<FeedPosition> ParsePosition(absl::string_view text, const BucketPrefix& prefix) {
  std::string bytes;
  FeedPosition position;
  bool is_valid = absl::WebSafeBase64Unescape(absl::StripAsciiWhitespace(text), &bytes) &&
                  bytes.size() > sizeof(uint32_t);
  if (is_valid) {
    const std::string message = bytes.substr(0, bytes.size() - sizeof(uint32_t));
    is_valid = LoadFixed32(bytes.data() + message.size()) == crc32c::Value(message) &&
               position.ParseFromString(message) && !position.shards().empty();
  }
  if (!is_valid) return InvalidForBucket("`after` is not the position of a batch, or is damaged");
  if (position.subject() == SubjectOfFeed(prefix)) return position;
  return InvalidForBucket("`after` is a position of another bucket or prefix");
}

// The only shard of an ordered bucket is found by the token of its keys.
model::Token TokenOfOrderedKeys(const FeedPosition& position) {
  return model::TokenOfKey(position.table(), AttributeValue::String(kBucketPartitionValue));
}

FeedPosition FirstPosition(const BucketPrefix& prefix, const client::ClusterMap& map,
                           const model::TableSchema& table) {
  FeedPosition position;
  position.set_formation(map.formation());
  position.set_table(table.id);
  position.set_stream(table.stream.id);
  position.set_subject(SubjectOfFeed(prefix));
  for (const PrefixPart& part : prefix.Parts(map)) {
    const coordinator::v1::Partition* const partition =
        map.FindByToken(prefix.is_ordered ? TokenOfOrderedKeys(position) : part.first_token);
    FeedPosition::Shard& shard = *position.add_shards();
    shard.set_id(partition->id());
    shard.set_first_token(partition->first_token());
    shard.set_epoch(partition->epoch());
  }
  return position;
}

// The ids of tables and streams only rise.
absl::Status CheckPosition(const FeedPosition& position, const client::ClusterMap& map,
                           const model::TableSchema& table) {
  if (position.formation() != map.formation())
    return PositionIsLost("it is from another cluster, or from before a restore");
  if (std::pair(position.table(), position.stream()) > std::pair(table.id, table.stream.id))
    return MapIsBehind();
  if (position.table() != table.id)
    return PositionIsLost("it is from an earlier bucket of this name, or from before a restore");
  if (position.stream() != table.stream.id)
    return PositionIsLost("the bucket's history was turned off since");
  for (const FeedPosition::Shard& shard : position.shards())
    RETURN_IF_ERROR(CheckShard(shard, map));
  return absl::OkStatus();
}

// A child has a higher id than its parent.
absl::Status CheckShard(const FeedPosition::Shard& shard, const client::ClusterMap& map) {
  const uint64_t owner = map.FindByToken(shard.first_token())->id();
  if (owner == shard.id() || map.FindSplit(shard.id()) != nullptr) return absl::OkStatus();
  return owner < shard.id() ? MapIsBehind() : PositionIsLost("it is too old");
}

// The lower child of a split keeps the changes of its parent, and its epochs begin anew.
absl::Status CheckEpoch(FeedPosition::Shard& shard, const client::ClusterMap& map) {
  const coordinator::v1::Partition& owner = *map.FindByToken(shard.first_token());
  const coordinator::v1::Split* const split = map.FindSplit(shard.id());
  if (split == nullptr && owner.id() != shard.id()) return absl::OkStatus();
  const uint64_t epoch = split != nullptr ? split->epoch() : owner.epoch();
  const bool is_recovered = epoch >= shard.epoch() + coordinator::kRecoveryMargin ||
                            (split != nullptr && owner.epoch() >= coordinator::kRecoveryMargin);
  if (is_recovered && shard.next() != 0)
    return PositionIsLost("a recovery may have undone its changes");
  shard.set_epoch(std::max(shard.epoch(), epoch));
  return absl::OkStatus();
}

absl::Status PositionIsLost(absl::string_view cause) {
  return MakeError(ErrorKind::kTrimmed,
                   absl::StrCat("the feed cannot continue from its position, because ", cause,
                                "; discard what was derived from it, and begin without `after`"));
}

}  // namespace ringleader::key_value
