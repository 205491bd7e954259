// Maps the requests of the Cluster service to the actions that a client needs for them.
// Thread-safe.
#ifndef RINGLEADER_COORDINATOR_AUTH_CLUSTER_ACTIONS_H_
#define RINGLEADER_COORDINATOR_AUTH_CLUSTER_ACTIONS_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "access/audit/event.h"

namespace ringleader::coordinator {

struct ClusterActions {
  std::vector<std::string>
      actions;  // all are needed; the first names the request in the audit trail
  policy::Resource resource = {};
  access::AuditFields parameters = {};
  // The table that receives a copy of `resource`. The actions are needed for all items of both.
  std::optional<policy::Resource> copy = {};
};

// Returns UNIMPLEMENTED for a method that has no actions here, so that no client can call it, and
// INVALID_ARGUMENT for a malformed request.
absl::StatusOr<ClusterActions> ActionsOfClusterCall(absl::string_view method,
                                                    const std::string& request);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_AUTH_CLUSTER_ACTIONS_H_
