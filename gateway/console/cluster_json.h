// The JSON form of the cluster's state. web/api.js declares the same shape as the type Cluster.
// The page and the server come from one build, so the format has no version.
#ifndef RINGLEADER_GATEWAY_CONSOLE_CLUSTER_JSON_H_
#define RINGLEADER_GATEWAY_CONSOLE_CLUSTER_JSON_H_

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"

namespace ringleader::console {

// Joins a complete map with the metadata leader's status. If `status` is an error, the result has
// only the facts of the map, and an alarm. `traffic` is the JSON of traffic.h.
std::string ClusterJson(const coordinator::v1::MapUpdate& map,
                        const absl::StatusOr<coordinator::v1::StatusResponse>& status,
                        absl::string_view traffic);

}  // namespace ringleader::console

#endif  // RINGLEADER_GATEWAY_CONSOLE_CLUSTER_JSON_H_
