// ScheduleJob starts a backup of a table or of the cluster at a fixed interval. The upkeep deletes
// those backups when their time is over. Canceling the schedule leaves them to it.
#ifndef RINGLEADER_JOBS_BACKUP_SCHEDULE_JOB_H_
#define RINGLEADER_JOBS_BACKUP_SCHEDULE_JOB_H_

#include "jobs/backup/job_context.h"

namespace ringleader::backup {

class ScheduleJob : public Job {
 public:
  ScheduleJob(const JobContext& context, StoredJob stored)
      : Job(context.job_store, context.clock, std::move(stored)), context_(context) {}

 private:
  absl::StatusOr<Duration> Step() override;
  absl::Status CleanUp(JobStoreChange& /*last*/) override { return absl::OkStatus(); }

  absl::Status StartBackup(const ClusterView& view);

  const JobContext& context_;
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_SCHEDULE_JOB_H_
