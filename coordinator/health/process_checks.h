// Finds exhausted file descriptors and differing settings in the reports of all servers.
#ifndef RINGLEADER_COORDINATOR_HEALTH_PROCESS_CHECKS_H_
#define RINGLEADER_COORDINATOR_HEALTH_PROCESS_CHECKS_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "coordinator/metadata/metadata.h"
#include "coordinator/placement/observations.h"

namespace ringleader::coordinator {

// A node reports every three seconds.
inline constexpr Duration kReportGapMax = std::chrono::seconds(4);

// Joins the names for a sentence, and shortens a long list.
std::string ProcessList(std::vector<std::string> names);

// Adds alarms and warnings to `status`, which must list the gateways already. `coordinators` has
// the responsive ones, by id.
void AddProcessChecks(const Metadata& metadata, const Observations& seen,
                      const std::map<uint64_t, v1::ProcessState>& coordinators,
                      v1::StatusResponse& status);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_HEALTH_PROCESS_CHECKS_H_
