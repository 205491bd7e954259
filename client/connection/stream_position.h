// StreamPosition is a reader's place in every shard of a stream. Applications store its text, so
// that format may not change:
//
//   1:CLUSTER:STREAM:SHARD=SEQUENCE,SHARD=SEQUENCE,...
#ifndef RINGLEADER_CLIENT_CONNECTION_STREAM_POSITION_H_
#define RINGLEADER_CLIENT_CONNECTION_STREAM_POSITION_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace ringleader::client {

struct StreamPosition {
  uint64_t formation = 0;  // identifies the cluster
  uint64_t stream = 0;
  // The next sequence number to read, by shard; 0: the oldest record that is retained.
  std::map<uint64_t, uint64_t> next = {};

  // Errors are kValidation.
  static absl::StatusOr<StreamPosition> Parse(absl::string_view text);
  std::string Text() const;
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CONNECTION_STREAM_POSITION_H_
