// Finds the backup and the time that a restore or an export of a table's history reads. These
// functions block.
#ifndef RINGLEADER_JOBS_BACKUP_RESTORE_POINTS_H_
#define RINGLEADER_JOBS_BACKUP_RESTORE_POINTS_H_

#include <cstdint>
#include <optional>
#include <string>

#include "jobs/backup/job_context.h"

namespace ringleader::backup {

struct RestorePoint {
  coordinator::v1::Backup backup;
  int64_t time_us = 0;
};

// Asks a running history for a pass, and waits a moment for it. Returns true if the history now
// holds every write that was acknowledged before the call, or has ended.
absl::StatusOr<bool> CatchUp(const JobContext& context, const std::string& job);

// Returns the running history of this cluster's table of that name, which may have been deleted.
// Prefers the newest table. Returns null if there is none.
JobPtr RunningHistoryOf(const JobContext& context, const std::string& table);

// Returns the point for a time of day, or for 0 the end of the history as it is stored. A name can
// stand for several tables, because clusters share locations and tables are created again. It means
// the table with `table_id` in this cluster, unless that is 0.
absl::StatusOr<RestorePoint> FindRestorePoint(const JobContext& context, const std::string& table,
                                              uint64_t table_id, int64_t time_us);

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_RESTORE_POINTS_H_
