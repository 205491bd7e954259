// The reasons for which the result of a read is not cached (docs/cache.md).
#ifndef RINGLEADER_CLIENT_CACHE_UNCACHED_H_
#define RINGLEADER_CLIENT_CACHE_UNCACHED_H_

#include <array>
#include <cstddef>
#include <cstdint>

namespace ringleader::client {

enum class Uncached : uint8_t {
  kIneligible,
  kRarelyRead,
  kOftenWritten,
  kBeingWritten,
  kTooLarge,
  kNotAllowed,
  kLeasesOff,
  kLeaderNotReady,
  kLimit,
  kNoSession,
  kOldServer,
  kError,
  kProbation,
  kBlocked,
};

// The values of the metrics' label, in the same order.
inline constexpr std::array kUncachedNames = {
    "ineligible",  "rarely_read", "often_written",    "being_written", "too_large",
    "not_allowed", "leases_off",  "leader_not_ready", "limit",         "no_session",
    "old_server",  "error",       "probation",        "blocked"};
static_assert(kUncachedNames.size() == static_cast<size_t>(Uncached::kBlocked) + 1);

inline constexpr const char* kProbationAdvice =
    "a node has put this client on probation and grants it no leases, because writes have waited "
    "too long for it; check its network, pauses and crashes with `ringctl cache clients`";
inline constexpr const char* kBlockedAdvice =
    "an operator has blocked this client's leases; `ringctl cache unblock` lifts that";

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CACHE_UNCACHED_H_
