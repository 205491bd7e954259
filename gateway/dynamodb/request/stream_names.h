// The names that the DynamoDB Streams API gives to streams, shards and positions. Clients store
// them, so their formats may not change. Thread-safe.
//
//   stream ARN       arn:aws:dynamodb:REGION:ACCOUNT:table/NAME/stream/LABEL
//   label            the stream's creation time: 2026-12-26T03:10:32.123
//   shard id         shardId-PARTITION-TOKEN, of 20 decimal and 16 hexadecimal digits
//   sequence number  1 and 20 decimal digits, because SDKs need 21 and some drop leading zeros
//   shard iterator   ARN|SHARD ID|SEQUENCE NUMBER|TIME OF ISSUE IN MILLISECONDS
#ifndef RINGLEADER_GATEWAY_DYNAMODB_REQUEST_STREAM_NAMES_H_
#define RINGLEADER_GATEWAY_DYNAMODB_REQUEST_STREAM_NAMES_H_

#include <cstdint>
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

std::string ShardId(uint64_t partition, uint64_t first_token);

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

#endif  // RINGLEADER_GATEWAY_DYNAMODB_REQUEST_STREAM_NAMES_H_
