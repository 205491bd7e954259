// NodeCacheService passes Cache.Status on to a node, for callers that cannot reach the nodes. Nodes
// trust a coordinator, so this service checks the caller's rights itself. Thread-safe.
#ifndef RINGLEADER_COORDINATOR_SERVICE_NODE_CACHE_SERVICE_H_
#define RINGLEADER_COORDINATOR_SERVICE_NODE_CACHE_SERVICE_H_

#include <memory>
#include <string>

#include "common/net/unary_client.h"
#include "coordinator/metadata/metadata_store.h"

namespace ringleader::access {
class Authorizer;
}  // namespace ringleader::access

namespace ringleader::coordinator {

class NodeCacheService : public Service {
 public:
  static constexpr const char* kPrefix = "/ringleader.coordinator.v1.NodeCaches/";

  // All outlive the service. `authorizer` is null in an open cluster.
  NodeCacheService(Executor& control, const MetadataStore& store, UnaryClient& client,
                   access::Authorizer* authorizer)
      : control_(control), store_(store), client_(client), authorizer_(authorizer) {}

  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override;

 private:
  void AskNode(const std::shared_ptr<Call>& call, const std::string& message);

  Executor& control_;
  const MetadataStore& store_;
  UnaryClient& client_;
  access::Authorizer* const authorizer_;
  size_t open_calls_ = 0;  // belongs to the control executor
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_SERVICE_NODE_CACHE_SERVICE_H_
