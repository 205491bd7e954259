// Tells apart the errors that a Redis server does not have, and that its clients do not handle.
#ifndef RINGLEADER_GATEWAY_REDIS_STORAGE_ERRORS_H_
#define RINGLEADER_GATEWAY_REDIS_STORAGE_ERRORS_H_

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "common/env/clock.h"

namespace ringleader::redis {

// A command waits this long for an unavailable partition.
inline constexpr Duration kOutageWaitMax = std::chrono::seconds(30);

inline absl::Status Conflict(absl::StatusCode code = absl::StatusCode::kAborted) {
  return {code, "TRYAGAIN other clients keep changing these keys; nothing was changed"};
}
inline bool IsConflict(const absl::Status& status) {
  return status.message() == Conflict().message();
}

// Ends an attempt that has to wait for memory (call_memory.h). No client gets this error.
inline absl::Status LacksMemory() {
  return absl::ResourceExhaustedError("TRYAGAIN the gateway is busy with other large reads");
}

// Returns true if the client gets no reply and loses its connection, as when a Redis server dies.
// The refusal of a full or overloaded machine is a reply instead, because it names its cause.
inline bool IsOutage(const absl::Status& status) {
  if (absl::IsUnknown(status)) return true;
  if (absl::IsResourceExhausted(status)) return IsConflict(status);
  return !absl::IsOutOfRange(status) && absl::StartsWith(status.message(), "TRYAGAIN");
}

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_STORAGE_ERRORS_H_
