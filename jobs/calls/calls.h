// The handlers of the Cluster service's calls on backups and jobs. A handler changes only job
// records, and the lanes do the work. A repeated request has the effect of one. Handlers block, and
// return UNAVAILABLE if the caller should try again.
#ifndef RINGLEADER_JOBS_CALLS_CALLS_H_
#define RINGLEADER_JOBS_CALLS_CALLS_H_

#include <functional>
#include <string>

#include "common/env/random.h"
#include "jobs/backup/job_context.h"

namespace ringleader::backup {

using coordinator::v1::BackupRequest;
using coordinator::v1::BackupResponse;
using CallResult = absl::StatusOr<BackupResponse>;

struct BackupCall {
  const JobContext& context;
  const BackupRequest& request;
  uint64_t random = 0;
  // Returns false if this cluster's keys cannot open the record's secret.
  const std::function<bool(const access::v1::Record&)>& opens_secret;
};

// A call for which the location is optional has an empty answer without one.
enum class LocationUse { kNone, kOptional, kRequired };

struct BackupMethod {
  absl::string_view name;
  CallResult (*handler)(const BackupCall&);
  LocationUse location;
  const char* own_threads = nullptr;  // for a call that waits for nodes, and must not delay others
};

// backup_calls.cc
CallResult CreateBackup(const BackupCall& call);
CallResult BackUpCluster(const BackupCall& call);
CallResult DescribeBackup(const BackupCall& call);
CallResult ListBackups(const BackupCall& call);
CallResult DeleteBackup(const BackupCall& call);
CallResult VerifyBackup(const BackupCall& call);
CallResult AcceptBackupLocation(const BackupCall& call);
// history_calls.cc
CallResult UpdateContinuousBackups(const BackupCall& call);
CallResult DescribeContinuousBackups(const BackupCall& call);
CallResult ReadItemHistory(const BackupCall& call);
// restore_calls.cc
CallResult RestoreTable(const BackupCall& call);
CallResult DescribeRestore(const BackupCall& call);
CallResult RestoreCluster(const BackupCall& call);
CallResult RestoreRedisDatabase(const BackupCall& call);
CallResult StartTransfer(const BackupCall& call);
CallResult DescribeTransferCall(const BackupCall& call);
CallResult ListTransfersCall(const BackupCall& call);
// snapshot_calls.cc
CallResult BeginSnapshot(const BackupCall& call);
CallResult ReadSnapshot(const BackupCall& call);
CallResult EndSnapshot(const BackupCall& call);
// job_calls.cc
CallResult ListJobs(const BackupCall& call);
CallResult DescribeJob(const BackupCall& call);
CallResult CancelJobCall(const BackupCall& call);
CallResult ScheduleBackups(const BackupCall& call);

// Returns the record of a new job for the call.
absl::StatusOr<v1::Job> NewJobFor(const BackupCall& call, JobInfo::Kind kind,
                                  const std::string& table);
// Returns the job that an earlier attempt of the call has created, or null.
JobPtr EarlierJobOf(const BackupCall& call, JobInfo::Kind kind);
// Waits a moment until the job has ended or `is_ready` holds, and returns it. Otherwise it returns
// UNAVAILABLE with the job's error.
absl::StatusOr<JobPtr> AwaitJob(const JobContext& context, const std::string& id,
                                absl::FunctionRef<bool(const v1::Job&)> is_ready);
// Returns the backup that the request names by its table and id. The Redis databases are found only
// as parts of their cluster backup.
absl::StatusOr<v1::Manifest> FindRequested(const BackupCall& call);
BackupResponse ResponseWith(const JobContext& context, const v1::Job& job);

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_CALLS_CALLS_H_
