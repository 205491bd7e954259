// NodeRelay carries a stream to a node that the caller cannot reach: the cache session of a client
// (Cache.Relay), or the requests of a gateway (Detours.Exchange).
//
// Invariants
//   1. Frames pass unchanged and in order, or both streams end. The relay never answers a frame, so
//      to the lease protocol it is only a slower network.
//   2. It connects only to addresses from the cluster map.
//   3. The node authorizes a session's client, and its final status reaches the caller unchanged.
//      A gateway has authorized its requests, so only servers have the grant for detours.
//
// Thread-safe. It is destroyed after the Listener that serves it.
#ifndef RINGLEADER_GATEWAY_GRPC_NODE_RELAY_H_
#define RINGLEADER_GATEWAY_GRPC_NODE_RELAY_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "common/base/mutex.h"
#include "common/env/executor.h"
#include "common/net/network.h"
#include "ringleader/coordinator/v1/map.pb.h"

namespace ringleader::gateway {

class NodeRelay : public Service {
 public:
  // Both outlive it.
  NodeRelay(Network& network, Executor& timers);
  ~NodeRelay() override;

  void ApplyMap(const coordinator::v1::MapUpdate& update);
  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override;
  int64_t sessions() const;  // of caches

 private:
  struct Shared;
  class Outlet;
  class FromClient;
  class FromNode;

  absl::StatusOr<std::string> AddressOfNode(const CallMetadata& metadata);

  Network& network_;
  const std::shared_ptr<Shared> shared_;  // calls to nodes may end after the relay
  Mutex mutex_;
  std::map<uint64_t, std::string> addresses_ ABSL_GUARDED_BY(mutex_);  // by node
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_GRPC_NODE_RELAY_H_
