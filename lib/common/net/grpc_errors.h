// Turns gRPC's nested error dumps into one sentence that names the address and the cause.
#ifndef RINGLEADER_COMMON_NET_GRPC_ERRORS_H_
#define RINGLEADER_COMMON_NET_GRPC_ERRORS_H_

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace ringleader {

// Rewrites the message if `status` reports that gRPC could not resolve or connect to `address`.
// Returns every other status unchanged. The code never changes.
absl::Status ShortenCallError(absl::string_view address, const absl::Status& status);

// Returns the error for a server that could not listen on `address`. `logged` names the cause.
absl::Status ListenError(absl::string_view address, absl::string_view logged);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_GRPC_ERRORS_H_
