// The network over gRPC. Built on gRPC's completion queues with threads of its own, one queue a
// thread and one queue a call: so a call's events come one at a time without a lock, and no other
// user of gRPC in the process can hold them up (the callback API shares two threads process-wide).
//
// The only file of the project that includes gRPC: its headers cost seconds of every compilation.
#ifndef RINGLEADER_COMMON_NET_GRPC_NETWORK_H_
#define RINGLEADER_COMMON_NET_GRPC_NETWORK_H_

#include <cstdint>
#include <memory>

#include "common/net/listener_policy.h"
#include "common/net/network.h"

namespace ringleader {

struct GrpcNetworkOptions {
  // Threads for the calls that are started, in a process that does not listen; one that does has
  // its server's threads carry them.
  int client_threads = 1;
  int server_threads = 1;
  // An item of 400 KB with the copies that indexes need is past gRPC's default of 4 MiB.
  int message_bytes_max = 64 << 20;
  // Bounds what a listener holds of messages that are still arriving (arrival_guard.h); 0: none.
  uint64_t arriving_bytes_max = 0;
  // How long a silent connection may be dead unnoticed: a ping after `keepalive_time`, and its
  // answer within `keepalive_timeout`, as long as the kernel waits for anything that it has sent
  // (TCP_USER_TIMEOUT; it would go on sending after as long a while as the path had been cut).
  // Servers accept pings twice as often as clients send them, or they would close connections for
  // pinging too much.
  Duration keepalive_time = std::chrono::seconds(10);
  Duration keepalive_timeout = std::chrono::seconds(2);
  // One attempt to connect, until the server's greeting: a path or a server that takes longer is
  // not reached. The kernel sends the first packet again after a second, so that is what a path
  // that comes back costs at most.
  Duration connect_timeout = std::chrono::seconds(2);
  // After a failed attempt to connect; grows by half up to the maximum.
  Duration reconnect_min = std::chrono::milliseconds(100);
  Duration reconnect_max = std::chrono::milliseconds(200);
  // Whom listeners serve. With `policy.tls`, calls use mutual TLS too, and listeners refuse the
  // methods that a caller's role may not call (common/net/tls/peer_role.h).
  ListenerPolicy policy = {};
  // Makes calls without TLS despite `policy.tls`, while other processes do not offer it yet.
  bool calls_plain = false;
  // Whether the network may change process-wide settings of gRPC and Abseil. It may not inside
  // somebody else's application.
  bool owns_process = true;
  // Takes the calls of methods under "/grpc.", unless it is null. It outlives the listeners.
  Service* standard_services = nullptr;
};

// Destroying it cancels the calls it started and waits for their OnEnd; its Listeners are destroyed
// first.
std::unique_ptr<Network> NewGrpcNetwork(const GrpcNetworkOptions& options);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_GRPC_NETWORK_H_
