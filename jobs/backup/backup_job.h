// BackupJob takes an on-demand backup of one table, or of the whole cluster at one moment. The
// backup has the job's id. A cluster backup is a manifest that lists one backup for each table, and
// the job writes those in turn.
#ifndef RINGLEADER_JOBS_BACKUP_BACKUP_JOB_H_
#define RINGLEADER_JOBS_BACKUP_BACKUP_JOB_H_

#include <memory>
#include <vector>

#include "jobs/backup/capture.h"

namespace ringleader::backup {

class BackupJob : public Job {
 public:
  BackupJob(const JobContext& context, StoredJob stored)
      : Job(context.job_store, context.clock, std::move(stored)), context_(context) {}

 private:
  absl::StatusOr<Duration> Step() override;
  absl::Status CleanUp(JobStoreChange& last) override;

  bool is_of_cluster() const { return info().table().empty(); }
  // Returns the tables to back up once all partitions record them.
  absl::StatusOr<std::vector<coordinator::v1::Table>> HoldTables();
  absl::StatusOr<Duration> Advance();
  absl::Status Begin();
  absl::StatusOr<v1::Manifest> DescribeCluster(std::vector<v1::Manifest>& members);
  absl::Status Open();
  absl::Status Checkpoint(bool is_complete);
  absl::Status FinishCluster();

  const JobContext& context_;
  std::optional<v1::Manifest> cluster_;
  std::unique_ptr<Capture> capture_;
  bool is_captured_ = false;  // but not committed
};

// Returns the record of a job that backs up the table, or with an empty name the cluster.
v1::Job NewBackupJob(const coordinator::v1::Table& table, const std::string& name, int64_t now_us,
                     uint64_t random);

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_BACKUP_JOB_H_
