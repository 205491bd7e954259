#include "client/ctl/context.h"

#include "absl/strings/str_cat.h"
#include "common/net/grpc_network.h"

namespace ringleader::ctl {

std::unique_ptr<client::Connection> Context::Connect() const {
  ClientOptions options{.coordinators = coordinators};
  options.timeout = std::chrono::milliseconds(timeout_ms);
  if (route == "direct") options.route = RoutePolicy::kDirect;
  if (route == "coordinators") options.route = RoutePolicy::kCoordinators;
  return std::make_unique<client::Connection>(
      client::RouterOptionsOf(options), NewGrpcNetwork({.policy = {.tls = identity}}),
      SystemThreads(), SystemClock(), Random(SystemEntropy()));
}

absl::StatusOr<std::unique_ptr<client::Connection>> Context::ConnectToData() const {
  auto connection = Connect();
  const absl::Status status = connection->AwaitMap(std::chrono::milliseconds(timeout_ms));
  if (!status.ok()) {
    return MakeError(KindOf(status),
                     absl::StrCat(status.message(),
                                  " (--coordinators or RING_COORDINATORS selects the cluster; "
                                  "`ringctl health` lists its problems)"));
  }
  return connection;
}

}  // namespace ringleader::ctl
