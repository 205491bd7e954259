// ClusterRestoreJob restores a cluster backup. It stores the users and policies first, so that no
// table serves without them, and then starts and awaits one restore for each table. The schedules,
// triggers and peers come last.
#ifndef RINGLEADER_JOBS_TRANSFER_CLUSTER_RESTORE_JOB_H_
#define RINGLEADER_JOBS_TRANSFER_CLUSTER_RESTORE_JOB_H_

#include <optional>

#include "jobs/backup/job_context.h"

namespace ringleader::backup {

class ClusterRestoreJob : public Job {
 public:
  ClusterRestoreJob(const JobContext& context, StoredJob stored)
      : Job(context.job_store, context.clock, std::move(stored)), context_(context) {}

 private:
  absl::StatusOr<Duration> Step() override;
  // Cancels the restores that are running. Finished tables stay.
  absl::Status CleanUp(JobStoreChange& last) override;

  // Returns the creation time of the tables' restores, which labels their streams.
  int64_t children_us() const { return info().created_us() + 1000; }
  absl::StatusOr<coordinator::v1::Backup> ReadMember(const v1::Manifest::Member& member);
  void LogNotes(const v1::Job& next) const;
  absl::Status RestoreAccess();
  absl::Status StartNextTable();
  absl::StatusOr<Duration> AwaitTables();
  absl::Status Finish();

  const JobContext& context_;
  std::optional<v1::Manifest> manifest_;
};

// Returns FAILED_PRECONDITION if the cluster has users, policies or tables that the backup has too.
absl::Status CheckRoomFor(const JobContext& context, const v1::Manifest& manifest,
                          const ClusterView& view);

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_TRANSFER_CLUSTER_RESTORE_JOB_H_
