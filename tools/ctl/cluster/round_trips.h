// The round trips between the servers, as `ringctl doctor` prints them.
#ifndef RINGLEADER_CTL_CLUSTER_ROUND_TRIPS_H_
#define RINGLEADER_CTL_CLUSTER_ROUND_TRIPS_H_

#include <string>

#include "ringleader/coordinator/v1/coordinator.pb.h"

namespace ringleader::ctl {

// Returns a table with a row for each server that probes, or an empty string if none does. A large
// cluster gets columns only for the servers with the worst links.
std::string RoundTripsText(const coordinator::v1::StatusResponse& status);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_CLUSTER_ROUND_TRIPS_H_
