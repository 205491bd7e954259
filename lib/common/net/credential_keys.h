// The call metadata that carries a client's credentials (proto/ringleader/access/v1/access.proto).
#ifndef RINGLEADER_COMMON_NET_CREDENTIAL_KEYS_H_
#define RINGLEADER_COMMON_NET_CREDENTIAL_KEYS_H_

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/string_view.h"

namespace ringleader {

inline constexpr absl::string_view kKeyIdMetadata = "ringleader-access-key-id";
inline constexpr absl::string_view kSecretMetadata = "ringleader-secret-access-key";
inline constexpr absl::string_view kSessionTokenMetadata = "ringleader-session-token";
inline constexpr absl::string_view kTicketMetadata = "ringleader-ticket";

// Nodes can forge tickets, so a ticket is valid only for the services that nodes offer themselves.
inline bool TakesTicket(absl::string_view method) {
  return absl::StartsWith(method, "/ringleader.data.") ||
         absl::StartsWith(method, "/ringleader.cache.");
}

// Returns whether a call ended because of its caller's credentials or policies.
inline bool IsRefusal(const absl::Status& status) {
  return absl::IsUnauthenticated(status) || absl::IsPermissionDenied(status);
}

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_CREDENTIAL_KEYS_H_
