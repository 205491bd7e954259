// Makes the records of the jobs that fill a new table. Pure functions.
#ifndef RINGLEADER_JOBS_TRANSFER_LOAD_PLAN_H_
#define RINGLEADER_JOBS_TRANSFER_LOAD_PLAN_H_

#include <cstdint>

#include "jobs/backup/job_context.h"

namespace ringleader::backup {

// Plans the restore of `source` as the request describes it. `backup` may be empty and `time_us` 0
// if the job still has to wait for the table's history. Expiry, streams, tags and deletion
// protection are not restored, as in DynamoDB.
absl::Status PlanRestore(const coordinator::v1::BackupRequest& request,
                         const coordinator::v1::Table& source, const std::string& backup,
                         int64_t time_us, v1::Job& job);
// Plans the restore of a table of a cluster backup, with its name and all its settings.
// Its stream is a new one, whose label is the job's time of creation.
absl::Status PlanExactRestore(const coordinator::v1::Backup& backup, v1::Job& job);
// Returns the policy with the label of the table's stream replaced by that of `created_us`.
std::string WithRestoredStream(const std::string& policy, const coordinator::v1::Table& source,
                               int64_t created_us);
// Returns the settings with their stream policy attached to this stream.
absl::StatusOr<std::string> WithStreamPolicyOf(uint64_t stream, const std::string& settings);
// Plans an import, or the restore into the temporary table of an export. The job has the transfer.
void PlanTransfer(const std::string& backup, v1::Job& job);

// Returns the job of a table that is being restored, if a runner without durable records has
// created it. The transfer is not filled in.
absl::StatusOr<v1::Job> JobOfTable(const coordinator::v1::Table& table);

// Returns the change that stores a planned job and creates its table.
JobStoreChange StartOfLoad(v1::Job job);

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_TRANSFER_LOAD_PLAN_H_
