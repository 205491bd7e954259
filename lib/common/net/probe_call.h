// A probe is a call that shows whether a link works. It asks for the health of an unknown service.
// A server of any release refuses that on its network thread, however busy it is.
#ifndef RINGLEADER_COMMON_NET_PROBE_CALL_H_
#define RINGLEADER_COMMON_NET_PROBE_CALL_H_

#include <string>

#include "absl/status/status.h"
#include "common/base/coding.h"
#include "common/env/clock.h"

namespace ringleader {

inline constexpr absl::string_view kProbeMethod = "/grpc.health.v1.Health/Check";
// Only small probes use this connection, because other traffic would repair a loss before it shows.
inline constexpr char kQuietProbeConnection[] = "probes";
inline constexpr Duration kProbeTimeout = std::chrono::milliseconds(1500);

// A large probe exceeds a jumbo frame.
inline std::string ProbeRequest(bool is_large) {
  constexpr size_t kPaddingBytes = 10'000;
  std::string request = "\x0A\x04link";
  if (!is_large) return request;
  request.push_back('\x7A');  // the unknown field 15
  PutLengthPrefixed(std::string(kPaddingBytes, ' '), request);
  return request;
}

// Returns whether a probe that has ended with this status has reached the server.
inline bool IsProbeAnswer(const absl::Status& status) {
  return status.ok() || absl::IsNotFound(status) || absl::IsUnimplemented(status) ||
         absl::IsInvalidArgument(status);
}

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_PROBE_CALL_H_
