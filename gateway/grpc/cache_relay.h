// CacheRelay serves Cache.Relay: it carries the cache session of a client that cannot reach the
// node.
//
// Invariants
//   1. Frames pass unchanged and in order, or both streams end. The relay never answers a frame, so
//      to the lease protocol it is only a slower network.
//   2. It connects only to addresses from the cluster map.
//   3. The node authorizes the client, and the node's final status reaches the client unchanged.
//
// Thread-safe. It is destroyed after the Listener that serves it.
#ifndef RINGLEADER_GATEWAY_GRPC_CACHE_RELAY_H_
#define RINGLEADER_GATEWAY_GRPC_CACHE_RELAY_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "common/base/mutex.h"
#include "common/env/executor.h"
#include "common/net/network.h"
#include "ringleader/coordinator/v1/map.pb.h"

namespace ringleader::gateway {

class CacheRelay : public Service {
 public:
  // Both outlive it.
  CacheRelay(Network& network, Executor& timers);
  ~CacheRelay() override;

  void ApplyMap(const coordinator::v1::MapUpdate& update);
  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override;
  int64_t sessions() const;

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

#endif  // RINGLEADER_GATEWAY_GRPC_CACHE_RELAY_H_
