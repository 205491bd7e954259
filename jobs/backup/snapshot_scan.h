// Reads a snapshot: a page of a scan, and then the changes that this page may have seen
// (jobs/backup.md). The reader keeps the cursor, so a call may be repeated and any metadata leader
// can serve the next one. The functions block.
#ifndef RINGLEADER_JOBS_BACKUP_SNAPSHOT_SCAN_H_
#define RINGLEADER_JOBS_BACKUP_SNAPSHOT_SCAN_H_

#include "jobs/backup/job_context.h"
#include "ringleader/backup/v1/backup.pb.h"

namespace ringleader::backup {

// Fixes one moment for the tables, and returns it with their first cursors. It holds every write
// that was acknowledged before the call.
absl::StatusOr<coordinator::v1::Snapshot> FixSnapshot(const JobContext& context,
                                                      const v1::HeldTables& held);

// Returns the page at the cursor, which is not trusted, and sets the job's progress. After
// DATA_LOSS the snapshot cannot be read further, and INVALID_ARGUMENT refuses the cursor. After any
// other error the call can be repeated.
absl::StatusOr<coordinator::v1::SnapshotPage> ReadSnapshotPage(const JobContext& context,
                                                               const v1::Job& job,
                                                               const std::string& cursor);

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_SNAPSHOT_SCAN_H_
