#include "ctl/cluster/inspect.h"

#include "absl/strings/str_cat.h"
#include "client/calls/errors.h"
#include "common/base/status.h"
#include "common/net/coordinator_calls.h"

namespace ringleader::ctl {

namespace meta = ::ringleader::coordinator::v1;

absl::StatusOr<meta::StatusResponse> StatusOfOneCluster(const Context& context,
                                                        client::Connection& connection,
                                                        const meta::StatusRequest& request) {
  constexpr Duration kEachTimeout = std::chrono::seconds(1);
  ASSIGN_OR_RETURN(meta::StatusResponse status,
                   connection.Administer<meta::StatusResponse>("Status", request));
  if (context.coordinators.size() == 1) return status;
  const auto answers = connection.CallEach(
      context.coordinators, "/ringleader.coordinator.v1.Cluster/Status", kEachTimeout);
  for (size_t i = 0; i < answers.size(); ++i) {
    meta::StatusResponse other;
    if (!answers[i].ok() || !other.ParseFromString(*answers[i]) || other.formation() == 0 ||
        other.formation() == status.formation())
      continue;
    return MakeError(
        ErrorKind::kConflict,
        absl::StrCat("--coordinators names two clusters: ", context.coordinators[i],
                     " belongs to cluster ", other.formation(), ", and another address to cluster ",
                     status.formation(), ". Run `ringctl status` with each address alone"));
  }
  return status;
}

absl::Status AwaitMapOfStatus(const Context& context, client::Connection& connection,
                              const meta::StatusResponse& status) {
  const auto is_current = [&status](const client::ClusterMap& map) {
    return map.version() >= status.map_version();
  };
  if (connection.AwaitMapWhere(std::chrono::milliseconds(context.timeout_ms), is_current))
    return absl::OkStatus();
  return MakeError(ErrorKind::kUnavailable,
                   "the coordinator has an outdated map; name another one in --coordinators");
}

absl::StatusOr<meta::InspectResponse> Inspect(client::Connection& connection,
                                              const meta::InspectRequest& request) {
  return connection.Administer<meta::InspectResponse>(kInspectMethod, request);
}

}  // namespace ringleader::ctl
