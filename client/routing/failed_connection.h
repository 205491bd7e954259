// Recognizes the calls that failed before they had a connection.
#ifndef RINGLEADER_CLIENT_ROUTING_FAILED_CONNECTION_H_
#define RINGLEADER_CLIENT_ROUTING_FAILED_CONNECTION_H_

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace ringleader::client {

// Returns true if a call to the node at `address` has ended without a connection, so that none of
// its messages arrived. Only the caller's own network gives these two errors (grpc_errors.h), and
// it never moves a call to a second connection. Any other wording counts as a possible arrival.
inline bool HadNoConnection(absl::string_view address, const absl::Status& ended) {
  const auto begins_with = [&](absl::string_view words) {
    return absl::StartsWith(ended.message(), absl::StrCat(words, address, ": "));
  };
  return absl::IsUnavailable(ended) &&
         (begins_with("cannot connect to ") || begins_with("cannot resolve the host name of "));
}

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_ROUTING_FAILED_CONNECTION_H_
