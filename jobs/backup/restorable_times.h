// The times that backups can restore. Pure functions of their descriptions.
#ifndef RINGLEADER_JOBS_BACKUP_RESTORABLE_TIMES_H_
#define RINGLEADER_JOBS_BACKUP_RESTORABLE_TIMES_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"

namespace ringleader::backup {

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

// Returns a time such as 2026-01-31T12:00:00.000000Z.
std::string TimeText(int64_t time_us);

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_RESTORABLE_TIMES_H_
