// Keeps a table's archive enabled exactly while a job records it, and keeps a table from being
// deleted while an on-demand backup reads it. Only the thread of the backup jobs may call these
// functions, so that no table is released while a job begins to use it. They block.
#ifndef RINGLEADER_JOBS_BACKUP_ARCHIVES_H_
#define RINGLEADER_JOBS_BACKUP_ARCHIVES_H_

#include <string>

#include "jobs/backup/job_context.h"

namespace ringleader::backup {

bool HasArchive(const coordinator::v1::Table& table);
// Returns true if the table is ready for a scan. An on-demand backup `pins` it against deletion,
// and needs the old images. A history's scan needs both images.
bool IsHeld(const coordinator::v1::Table& table, bool pins);
// Makes IsHeld true and returns the new definition, which the partitions may not have yet.
absl::StatusOr<coordinator::v1::Table> HoldTable(const JobContext& context,
                                                 coordinator::v1::Table table, bool pins);
// Returns true if the table's archive has the old images, which a snapshot needs.
bool KeepsOldImages(const coordinator::v1::Table& table);
// Makes that true and returns the new definition, likewise. The table can still be deleted.
absl::StatusOr<coordinator::v1::Table> KeepOldImages(const JobContext& context,
                                                     coordinator::v1::Table table);
// Returns true if the archive has only the first old image of each item. That serves the snapshots
// that are being read, and no new one.
bool KeepsFirstImages(const coordinator::v1::Table& table);
// Makes that true if only such snapshots need the archive.
absl::Status ThinArchive(const JobContext& context, const coordinator::v1::Table& table);
// Returns false for other tables, such as those of scripts and messages.
bool IsRedisDatabase(const std::string& table);
// Returns true if the job is a snapshot whose subject includes the table.
bool IsSnapshotOf(const JobInfo& job, const std::string& table);
// Adds to `change` the update that gives up all that no running job but `job` needs of the table.
void AddRelease(const JobContext& context, const coordinator::v1::Table& table,
                const std::string& job, JobStoreChange& change);
// Gives up all that no running job needs of any table.
absl::Status ReleaseTables(const JobContext& context);

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_ARCHIVES_H_
