// Plans and drives the recovery of partitions that have lost their quorum
// (docs/operations/recovery.md). Pure functions of the metadata and the nodes' reports.
#ifndef RINGLEADER_COORDINATOR_PLACEMENT_QUORUM_RECOVERY_H_
#define RINGLEADER_COORDINATOR_PLACEMENT_QUORUM_RECOVERY_H_

#include "absl/status/statusor.h"
#include "common/process/recovery_margin.h"
#include "coordinator/placement/balancer.h"

namespace ringleader::coordinator {

struct RecoveryPlan {
  v1::RecoverResponse description;  // without an outcome and a fingerprint
  v1::RecoverPartitions command;    // has no partitions if there is nothing to execute
};

// Returns UNAVAILABLE while it is not yet known which nodes are alive. A partition whose
// history has forked is rebuilt only from `keep_node`.
absl::StatusOr<RecoveryPlan> PlanRecovery(const Metadata& metadata, const Observations& seen,
                                          bool discard_lost, uint64_t keep_node = 0);

// Chooses the most advanced usable survivor of a group with `voters` voters, and states the loss.
// `witnesses` counts the surviving voters that remember everything they acknowledged. It chooses
// none if a survivor that cannot be opened may hold writes that the others lack.
void ChooseSurvivor(size_t voters, size_t witnesses, v1::GroupRecovery* group);

// Adds the next directive or command for a partition whose recovery is under way.
void DriveRecovery(const Metadata& metadata, const Observations& seen,
                   const v1::PartitionRecord& record, Decision& decision);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_PLACEMENT_QUORUM_RECOVERY_H_
