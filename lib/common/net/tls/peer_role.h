// The roles that certificates name, and the gRPC methods that each role may call.
#ifndef RINGLEADER_COMMON_NET_TLS_PEER_ROLE_H_
#define RINGLEADER_COMMON_NET_TLS_PEER_ROLE_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "common/net/network.h"

namespace ringleader {

// Names under this domain belong to roles. No other certificate of the authority may carry one.
inline constexpr absl::string_view kRoleDomain = ".ringleader.internal";

// Returns "client", "node", "coordinator" or "gateway". For kNone it returns "server", a second
// name that the certificates of all servers share.
absl::string_view RoleName(PeerRole role);
// Returns the DNS name of a role, such as "node.ringleader.internal".
std::string RoleHostName(PeerRole role);
// Returns the role that a certificate's common name stands for, or kNone.
PeerRole RoleOfCommonName(absl::string_view common_name);
// Returns the role of a certificate: that of its common name, or else the only one among its
// subject alternative names. Returns kNone if they name no role or several.
PeerRole RoleOfNames(absl::string_view common_name, const std::vector<std::string>& dns_names);

// Returns whether a secured process calls and serves `method` only by TLS, even while it allows
// plain connections.
bool NeedsTls(absl::string_view method);
// Returns the role that must serve `method` to `caller`, or kNone if nodes and coordinators may.
PeerRole ServerRoleOf(absl::string_view method, PeerRole caller);
// Returns PERMISSION_DENIED unless the role table lets `caller` call `method` at `server`.
absl::Status CheckRoleMayCall(PeerRole caller, PeerRole server, absl::string_view method);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_TLS_PEER_ROLE_H_
