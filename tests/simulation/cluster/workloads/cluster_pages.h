// Brings pages of queries into the caches of simulated clients, where ClusterGate checks them.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_PAGES_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_PAGES_H_

#include <string>

#include "absl/strings/string_view.h"
#include "client/connection/connection.h"

namespace ringleader::simulation {

// Returns a query of all items whose string attribute `name` has this value.
QueryOptions QueryWhere(const std::string& name, const std::string& value,
                        const std::string& index = "");

// Repeats a query a few times until it is cached. It then reads it from the cache, so that the
// client keeps taking leases although the workloads write so often.
void CachePage(client::Connection& client, absl::string_view table, const QueryOptions& query,
               int attempts = 4);

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_PAGES_H_
