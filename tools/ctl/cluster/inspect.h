// The calls by which ringctl's commands examine a cluster.
#ifndef RINGLEADER_CTL_CLUSTER_INSPECT_H_
#define RINGLEADER_CTL_CLUSTER_INSPECT_H_

#include "ctl/frame/context.h"
#include "ringleader/coordinator/v1/inspection.pb.h"

namespace ringleader::ctl {

// Returns the status, or an error if the addresses in --coordinators belong to different clusters.
absl::StatusOr<coordinator::v1::StatusResponse> StatusOfOneCluster(
    const Context& context, client::Connection& connection,
    const coordinator::v1::StatusRequest& request = {});

// Waits until the connection's map is as new as the status. The first map can be old, if it comes
// from a coordinator that is cut off from the metadata leader.
absl::Status AwaitMapOfStatus(const Context& context, client::Connection& connection,
                              const coordinator::v1::StatusResponse& status);

absl::StatusOr<coordinator::v1::InspectResponse> Inspect(
    client::Connection& connection, const coordinator::v1::InspectRequest& request);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_CLUSTER_INSPECT_H_
