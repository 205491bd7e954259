// The steps that an operator takes while a site is sick (docs/operations/sick-machines.md).
#ifndef RINGLEADER_TESTS_SIMULATION_SICK_SITE_OPERATOR_H_
#define RINGLEADER_TESTS_SIMULATION_SICK_SITE_OPERATOR_H_

#include "tests/simulation/sick/sick_faults.h"

namespace ringleader::simulation {

// All of these wait, so no event may call them.

// Calls one server, where the library would try others too. No fault touches the caller.
absl::StatusOr<std::string> CallServer(ClusterWorld& world, HostId server, absl::string_view method,
                                       std::string request, Duration timeout);

// Checks the status at each coordinator, including whether the sick nodes may stop.
void CheckSiteStatus(ClusterWorld& world, const SickCase& sick);

// Replaces the sick nodes while the fault lasts. If the case can end, it instead awaits the repair
// and its alarm, ends the fault, and awaits the earlier placement.
void ReplaceSite(ClusterWorld& world, const SickCase& sick);

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_SICK_SITE_OPERATOR_H_
