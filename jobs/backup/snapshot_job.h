// SnapshotJob keeps the archives of a snapshot's tables enabled while its reader keeps calling
// (jobs/backup.md). The calls do the reading. The job cancels itself when they stop, or
// when an archive threatens to fill a disk. Its end leaves no record.
#ifndef RINGLEADER_JOBS_BACKUP_SNAPSHOT_JOB_H_
#define RINGLEADER_JOBS_BACKUP_SNAPSHOT_JOB_H_

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "jobs/backup/job_context.h"

namespace ringleader::backup {

// Returns the active tables that the snapshot is to hold now.
absl::StatusOr<std::vector<coordinator::v1::Table>> TablesOfSnapshot(const JobContext& context,
                                                                     const JobInfo& job);

class SnapshotJob : public Job {
 public:
  SnapshotJob(const JobContext& context, StoredJob stored)
      : Job(context.job_store, context.clock, std::move(stored)), context_(context) {}

 private:
  absl::StatusOr<Duration> Step() override;
  absl::Status CleanUp(JobStoreChange& last) override;
  bool IsForgottenAtEnd() const override { return true; }

  absl::Status HoldTables();
  // Returns why the snapshot must end for the sake of a disk, or an empty string.
  std::string FindCrowdedDisk(const ClusterView& view);
  absl::Status ThinArchives(const ClusterView& view);
  absl::StatusOr<Duration> End(const std::string& why);

  const JobContext& context_;
  // The sizes that the archives of backups had at first, by node and archive.
  std::map<std::pair<uint64_t, uint64_t>, uint64_t> earlier_bytes_;
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_SNAPSHOT_JOB_H_
