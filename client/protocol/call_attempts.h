// The numbers of Call.attempt (node/write-path.md, "Receipts"). Gateways and nodes of different
// releases must agree on them, so they may not change.
#ifndef RINGLEADER_CLIENT_PROTOCOL_CALL_ATTEMPTS_H_
#define RINGLEADER_CLIENT_PROTOCOL_CALL_ATTEMPTS_H_

#include <cstdint>

namespace ringleader::client {

// The first attempt of a call whose id may collide. Two such requests are two calls. A call with a
// sound id has only higher numbers, so each of its requests may be a copy of another.
inline constexpr uint32_t kCollidingFirstAttempt = 1;
// The numbers from this one on belong to a caller that does not count its attempts.
inline constexpr uint32_t kUncountedAttempt = uint32_t{1} << 31;

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_PROTOCOL_CALL_ATTEMPTS_H_
