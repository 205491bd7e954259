// Restores into the tables of the Redis port, which exist as soon as a client has used their
// database. The functions that take a context block.
#ifndef RINGLEADER_JOBS_TRANSFER_REDIS_TABLES_H_
#define RINGLEADER_JOBS_TRANSFER_REDIS_TABLES_H_

#include <string>

#include "jobs/backup/archives.h"

namespace ringleader::backup {

inline constexpr uint32_t kRedisDatabases = 16;

std::string RedisTableName(uint32_t database);
// Returns FAILED_PRECONDITION if the table has an item.
absl::Status CheckEmpty(const JobContext& context, const coordinator::v1::Table& table);
// Returns FAILED_PRECONDITION if the view has a table of this name that a restore cannot fill.
absl::Status CheckFillable(const JobContext& context, const ClusterView& view,
                           const std::string& name);
// Returns the change that stores a planned job, and creates its table or closes the existing one.
// The job checks again that it is empty once no client can write to it.
absl::StatusOr<JobStoreChange> StartOfFill(const JobContext& context, v1::Job job);

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_TRANSFER_REDIS_TABLES_H_
