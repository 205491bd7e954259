// The names that the DynamoDB Streams API gives to streams, shards and positions. Clients store
// them, so their formats may not change. Thread-safe.
//
//   stream ARN       arn:aws:dynamodb:REGION:ACCOUNT:table/NAME/stream/LABEL
//   label            the stream's creation time: 2026-12-26T03:10:32.123
//   shard id         shardId-TIME-TOKENTAG, of 20 decimal and twice 16 hexadecimal digits
//     below cluster version 10: shardId-PARTITION-TOKEN
//   sequence number  1 and 20 decimal digits, because SDKs need 21 and some drop leading zeros
//   shard iterator   ARN|SHARD ID|SEQUENCE NUMBER|TIME OF ISSUE IN MILLISECONDS
#ifndef RINGLEADER_DYNAMODB_REQUEST_STREAM_NAMES_H_
#define RINGLEADER_DYNAMODB_REQUEST_STREAM_NAMES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <tuple>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace ringleader::dynamodb {

// Orders streams by their creation time.
struct StreamName {
  std::string label;
  std::string table;
  friend bool operator==(const StreamName&, const StreamName&) = default;
  friend bool operator<(const StreamName& a, const StreamName& b) {
    return std::tie(a.label, a.table) < std::tie(b.label, b.table);
  }

  static StreamName Of(absl::string_view table, int64_t created_ms);
  static absl::StatusOr<StreamName> FromArn(absl::string_view arn);
  std::string Arn(absl::string_view region) const;
};

// A shard's id. The ids of one stream have the same order as their texts.
struct ShardName {
  uint64_t number = 0;  // the creation time in milliseconds; without a tag, the partition's id
  uint64_t first_token = 0;
  std::optional<uint64_t> tag = std::nullopt;  // differs between streams and between clusters
  friend auto operator<=>(const ShardName&, const ShardName&) = default;  // NOLINT(*-nullptr)

  // Returns nothing for a text that Text does not produce.
  static std::optional<ShardName> Parse(absl::string_view text);
  std::string Text() const;
};

std::string SequenceNumber(uint64_t sequence);
absl::StatusOr<uint64_t> ParseSequenceNumber(absl::string_view text);

// A position in a shard. It is not secret, and it grants nothing: the gateway looks up its stream
// and shard again for every read.
struct ShardIterator {
  StreamName stream;
  std::string shard_id;
  uint64_t sequence = 0;  // of the next record to read; 0: the oldest that is retained
  int64_t issued_ms = 0;

  static absl::StatusOr<ShardIterator> Parse(absl::string_view text);
  std::string Text(absl::string_view region) const;
};

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_DYNAMODB_REQUEST_STREAM_NAMES_H_
