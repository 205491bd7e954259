// ClusterGuard stands in front of the Cluster service of a secured coordinator. It authorizes a
// client's call before the call is passed to the metadata leader, and audits its outcome.
// Thread-safe.
#ifndef RINGLEADER_COORDINATOR_AUTH_CLUSTER_GUARD_H_
#define RINGLEADER_COORDINATOR_AUTH_CLUSTER_GUARD_H_

#include <memory>

#include "access/authorizer.h"
#include "common/net/network.h"

namespace ringleader::coordinator {

class ClusterGuard : public Service {
 public:
  // Both outlive the guard's calls.
  ClusterGuard(Service& cluster, access::Authorizer& authorizer)
      : cluster_(cluster), authorizer_(authorizer) {}

  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override;

 private:
  Service& cluster_;
  access::Authorizer& authorizer_;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_AUTH_CLUSTER_GUARD_H_
