// Shows the names of nodes, and finds the node or coordinator that a command's argument names.
#ifndef RINGLEADER_CTL_CLUSTER_NAMES_H_
#define RINGLEADER_CTL_CLUSTER_NAMES_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "client/connection/connection.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"

namespace ringleader::ctl {

// Returns the node as a sentence refers to it, such as "node-1 (id 2)" or "node 2".
std::string NodeLabel(const coordinator::v1::StatusResponse& status, uint64_t id);
// Returns the node as a table's cell shows it: its name, or its id if that alone identifies it.
std::string NodeCell(const coordinator::v1::StatusResponse& status, uint64_t id);

// Returns the id of the node with this id, name or host:port. A name of several nodes is refused,
// but removed nodes count only if no other node matches.
absl::StatusOr<uint64_t> FindNode(const coordinator::v1::StatusResponse& status,
                                  const std::string& word);
// Does the same, but returns a number without asking the cluster.
absl::StatusOr<uint64_t> FindNode(client::Connection& connection, const std::string& word);
// Returns the id in the metadata of the coordinator with this name.
absl::StatusOr<uint64_t> FindCoordinator(const coordinator::v1::StatusResponse& status,
                                         const std::string& name);

// Returns the cluster's status for the sake of its names, or an empty one after an error.
coordinator::v1::StatusResponse StatusForNames(client::Connection& connection);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_CLUSTER_NAMES_H_
