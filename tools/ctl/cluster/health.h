// What a cluster's status says about its health. Pure.
#ifndef RINGLEADER_CTL_CLUSTER_HEALTH_H_
#define RINGLEADER_CTL_CLUSTER_HEALTH_H_

#include <cstdint>
#include <string>
#include <vector>

#include "ctl/frame/output.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"

namespace ringleader::ctl {

struct Health {
  std::vector<std::string> problems;  // alarms, partitions without a quorum; none: healthy
  std::string text;                   // for people, a line each; of partitions the first few

  bool is_healthy() const { return problems.empty(); }
};

Health HealthOf(const coordinator::v1::StatusResponse& status);
// Labels the columns "version" and "runs" of a table of processes.
void SetBuildHeadings(Table& table);
// JSON output calls an unresponsive process "silent", because programs compare that value.
Table CoordinatorTable(const coordinator::v1::StatusResponse& status);
Table NodeTable(const coordinator::v1::StatusResponse& status, bool is_json);
// "1 to 2"; "unknown" for a process that has not said.
std::string VersionsText(const coordinator::v1::VersionRange& versions);
// Why the replicas of a node that was told to drain stay where they are; empty: nothing is known to
// keep them.
std::string DrainTrouble(const coordinator::v1::StatusResponse& status, uint64_t node);
// Every process that is to run the cluster's version: its build, and what that can run.
Table BuildTable(const coordinator::v1::StatusResponse& status, bool is_json);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_CLUSTER_HEALTH_H_
