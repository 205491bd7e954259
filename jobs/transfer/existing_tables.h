// Restores into a cluster in which clients have already created tables. A table of the Redis port,
// a bucket and a table of locks each exist as soon as a client has opened them. The functions that
// take a context block.
#ifndef RINGLEADER_JOBS_TRANSFER_EXISTING_TABLES_H_
#define RINGLEADER_JOBS_TRANSFER_EXISTING_TABLES_H_

#include <string>

#include "jobs/backup/archives.h"

namespace ringleader::backup {

inline constexpr uint32_t kRedisDatabases = 16;

std::string RedisTableName(uint32_t database);
// Returns FAILED_PRECONDITION if the table has an item. Kept keys do not count, because their
// owners store them again.
absl::Status CheckEmpty(const JobContext& context, const coordinator::v1::Table& table);
// Returns true if the table holds only the state of running programs, such as their locks. A
// restore must not replace that state, and can do without the backup's.
absl::StatusOr<bool> HoldsOnlyLiveState(const JobContext& context,
                                        const coordinator::v1::Table& table);
// Returns FAILED_PRECONDITION unless a restore of a table with the schema `source` can fill this
// one.
absl::Status CheckFillable(const JobContext& context, const coordinator::v1::Table& table,
                           const coordinator::v1::TableSchema& source);
// Returns the change that stores a planned job, and creates its table or closes the existing one.
// The job checks again that it is empty once no client can write to it.
absl::StatusOr<JobStoreChange> StartOfFill(const JobContext& context, v1::Job job,
                                           const coordinator::v1::TableSchema& source);

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_TRANSFER_EXISTING_TABLES_H_
