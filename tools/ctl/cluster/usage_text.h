// The sizes and loads that `ringctl status` shows.
#ifndef RINGLEADER_CTL_CLUSTER_USAGE_TEXT_H_
#define RINGLEADER_CTL_CLUSTER_USAGE_TEXT_H_

#include <cstdint>
#include <string>

#include "ringleader/coordinator/v1/coordinator.pb.h"

namespace ringleader::ctl {

// Returns "12 B", "3.4 MiB" and so on.
std::string SizeText(uint64_t bytes);
std::string RateText(double per_second);

// Returns tables of the nodes, the tables, and the largest and busiest partitions. It is empty if
// the coordinator reports no usage.
std::string UsageText(const coordinator::v1::StatusResponse& status);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_CLUSTER_USAGE_TEXT_H_
