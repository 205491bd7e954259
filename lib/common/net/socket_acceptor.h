// SocketAcceptor accepts the TCP connections of the gRPC, HTTP and Redis servers. It applies a
// ListenerPolicy, tells TLS from plain connections by their first byte, and bounds the connections
// that have not authenticated.
//
// A connection is pending from its acceptance until Confirm names it or `pending_time_max` passes.
// When `pending_max` are pending, a new one displaces the oldest, so peers that only hold
// connections use bounded memory and keep nobody out. The server must end unfinished handshakes
// within `pending_time_max`.
//
// Threads: the acceptor has one thread, on which it calls `serve`. Confirm is thread-safe.
#ifndef RINGLEADER_COMMON_NET_SOCKET_ACCEPTOR_H_
#define RINGLEADER_COMMON_NET_SOCKET_ACCEPTOR_H_

#include <sys/socket.h>

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/base/mutex.h"
#include "common/env/clock.h"
#include "common/net/address.h"
#include "common/net/listener_policy.h"

namespace ringleader {

class ConnectionPacer;

struct SocketAcceptorOptions {
  ListenerPolicy policy;
  size_t pending_max = 512;
  Duration pending_time_max = std::chrono::seconds(10);
  // How long sent bytes may stay unacknowledged before the kernel ends a connection. 0 leaves it to
  // the kernel.
  Duration unacknowledged_max = std::chrono::seconds(20);
  // Set by a server that bounds its own connections and can answer a plain one with an error. A
  // connection is then pending only until its first byte, and a refused one is served as such.
  bool server_screens = false;
  // Serves plain connections whatever the policy says, and does not count them.
  bool passes_plain = false;
  // If set, it decides when a connection is served. It needs `server_screens`, and outlives the
  // acceptor.
  ConnectionPacer* pacer = nullptr;
};

struct AcceptedSocket {
  enum Transport : uint8_t { kPlain, kTls, kRefusedPlain };

  int descriptor = -1;  // non-blocking
  int family = AF_INET;
  HostPort peer;  // the host is a CanonicalIp
  Transport transport = kPlain;
};

// Returns an empty address unless it is one of IP. The host is a CanonicalIp.
HostPort NumericAddress(const sockaddr_storage& address, socklen_t size);

class SocketAcceptor {
 public:
  // Takes ownership of the descriptor.
  using Serve = std::function<void(const AcceptedSocket&)>;

  // Binds every address of host:port. FAILED_PRECONDITION names the address and the cause.
  static absl::StatusOr<std::unique_ptr<SocketAcceptor>> Bind(absl::string_view address,
                                                              SocketAcceptorOptions options);
  // Stops, and frees the port.
  ~SocketAcceptor();

  // May be called once.
  void Start(Serve serve);
  // After this returns, `serve` is not called again.
  void Stop();
  // Reports that the connection from `peer` has authenticated. `peer.host` is a CanonicalIp.
  void Confirm(const HostPort& peer);

  int port() const { return port_; }

 private:
  struct Pending {
    int socket = -1;  // a duplicate once the connection is served
    int family = AF_INET;
    HostPort peer;
    Instant since;
    bool is_served = false;
  };

  explicit SocketAcceptor(SocketAcceptorOptions options) : options_(std::move(options)) {}

  int Listen(const sockaddr* address, unsigned size);
  void Run();
  void AcceptFrom(int listener);
  void HandOff(Pending& pending);
  void Pass(const AcceptedSocket& accepted);
  void Sweep();
  void Forget(Pending& pending);

  const SocketAcceptorOptions options_;
  std::vector<int> listeners_;
  int stop_pipe_[2] = {-1, -1};
  int port_ = 0;
  Serve serve_;
  std::deque<Pending> pending_;  // oldest first; the acceptor's thread only
  std::thread thread_;

  Mutex mutex_;
  absl::flat_hash_set<std::pair<std::string, uint16_t>> unconfirmed_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_SOCKET_ACCEPTOR_H_
