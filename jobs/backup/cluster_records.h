// Puts the schedules, triggers and peer regions into a cluster backup, and brings them back paused.
// The old cluster may still run, so nothing may start by itself. Pure functions.
#ifndef RINGLEADER_JOBS_BACKUP_CLUSTER_RECORDS_H_
#define RINGLEADER_JOBS_BACKUP_CLUSTER_RECORDS_H_

#include "jobs/steps/job_store.h"
#include "ringleader/backup/v1/backup.pb.h"

namespace ringleader::backup {

// `view` has the records. One with a secret is left out unless the backup is encrypted.
absl::Status BackUpRecords(const ClusterView& view, bool is_encrypted, v1::Manifest& manifest);
// `view` has the records and all tables, which are restored. Adds a note about each record to
// `restore`. A record whose name is taken stays as it is.
absl::StatusOr<JobStoreChange> RestoreRecords(const v1::Manifest& manifest, const ClusterView& view,
                                              JobInfo& restore);

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_CLUSTER_RECORDS_H_
