// ListenerPolicy says which connections a listener serves. The gRPC and HTTP servers apply it
// before they parse anything. The default serves everyone, without TLS.
#ifndef RINGLEADER_COMMON_NET_LISTENER_POLICY_H_
#define RINGLEADER_COMMON_NET_LISTENER_POLICY_H_

#include <atomic>
#include <cstdint>
#include <memory>

#include "common/net/allowed_networks.h"

namespace ringleader {

class TlsIdentity;

// The first byte that a TLS client sends: the record type of its handshake.
inline constexpr char kTlsHandshakeByte = 0x16;

// The listeners of one process share these counters.
struct ConnectionCounters {
  std::atomic<uint64_t> served_plain{0};  // without TLS, by a listener that offers it
  std::atomic<uint64_t> refused_network{0};
  std::atomic<uint64_t> refused_plain{0};
  std::atomic<uint64_t> refused_overload{0};  // too many were waiting to authenticate
};

struct ListenerPolicy {
  AllowedNetworks networks = {};
  std::shared_ptr<TlsIdentity> tls = nullptr;  // null: the listener has no TLS
  bool allows_plain = false;                   // with `tls`: plain connections are served too
  std::shared_ptr<ConnectionCounters> counters = std::make_shared<ConnectionCounters>();
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_LISTENER_POLICY_H_
