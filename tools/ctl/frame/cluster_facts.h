// Looks up what a connection knows of its cluster. The functions block.
#ifndef RINGLEADER_CTL_FRAME_CLUSTER_FACTS_H_
#define RINGLEADER_CTL_FRAME_CLUSTER_FACTS_H_

#include <cstdint>
#include <string>

#include "client/connection/connection.h"

namespace ringleader::ctl {

// Returns the table from the connection's map, which needs no permission. It asks the metadata
// leader if the map lacks the table or its index `index`, which may just have been created.
absl::StatusOr<coordinator::v1::Table> FindTable(client::Connection& connection,
                                                 const std::string& name,
                                                 const std::string& index = "");

// Returns the error for a command that would empty a table with deletion protection.
absl::Status ProtectedFromEmptying(const std::string& table);

// Returns the cluster's time of day in microseconds since 1970, whatever this machine's clock says.
// The connection must have a map.
int64_t ClusterMicros(client::Connection& connection);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_FRAME_CLUSTER_FACTS_H_
