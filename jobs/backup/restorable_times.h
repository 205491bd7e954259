// The times that backups can restore. Pure functions of their descriptions.
#ifndef RINGLEADER_JOBS_BACKUP_RESTORABLE_TIMES_H_
#define RINGLEADER_JOBS_BACKUP_RESTORABLE_TIMES_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"

namespace ringleader::backup {

// Times of day count as exact while the partitions' times are this close to the cluster's clocks.
inline constexpr int64_t kExactWithinMicros = 2'000'000;

// The clocks as one pass over a table's changes has read them.
struct PassClocks {
  int64_t leader_before_us = 0;  // the metadata leader's, before and after the partitions answered
  int64_t leader_after_us = 0;
  int64_t elapsed_us = 0;  // between those two, on a monotonic clock
  int64_t moment_us = 0;   // the newest time of any partition
  int64_t slowest_node_us = INT64_MAX;
};

// Returns whether the times of the pass may not be times of day.
bool ClocksDisagree(const PassClocks& clocks);

// Returns the latest time of day that an available backup restores exactly. It is earlier than
// `latest_us` while the clocks disagree.
int64_t ExactUntil(const coordinator::v1::Backup& backup);

// Returns the backup as users see it, with ExactUntil as its latest time.
coordinator::v1::Backup Published(coordinator::v1::Backup backup);

// Returns the backup that restores `time_us` exactly, or for 0 the one that reaches furthest. The
// backups are available ones of one table, which `subject` names. The error names the nearest times
// that can be restored.
absl::StatusOr<coordinator::v1::Backup> ChooseForTime(
    const std::vector<coordinator::v1::Backup>& backups, int64_t time_us,
    const std::string& subject);

// Returns `newest` with its earliest time extended by those of `older` that join it without a gap.
coordinator::v1::Backup JoinWindow(coordinator::v1::Backup newest,
                                   std::vector<coordinator::v1::Backup> older);

// Ends each history before the creation of the next table of its name, if their times overlap. A
// history does not notice a successor that is deleted again before its last pass.
void EndHistoriesAtSuccessors(std::vector<coordinator::v1::Backup>& backups);

// Returns a time such as 2026-01-31T12:00:00.000000Z.
std::string TimeText(int64_t time_us);

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_RESTORABLE_TIMES_H_
