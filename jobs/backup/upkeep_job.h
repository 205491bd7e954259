// UpkeepJob is the cluster's one permanent job. It verifies this cluster's backups, deletes those
// whose retention is over, and removes leftovers and the oldest records of ended jobs.
//
// Retention goes by a steady time, which follows the clocks at no more than twice the speed at
// which time passes. A jump of all clocks therefore deletes nothing at once.
#ifndef RINGLEADER_JOBS_BACKUP_UPKEEP_JOB_H_
#define RINGLEADER_JOBS_BACKUP_UPKEEP_JOB_H_

#include <optional>
#include <vector>

#include "jobs/backup/verifier.h"

namespace ringleader::backup {

class UpkeepJob : public Job {
 public:
  UpkeepJob(const JobContext& context, StoredJob stored)
      : Job(context.job_store, context.clock, std::move(stored)),
        context_(context),
        verifier_(context),
        steady_us_(record().steady_us()),
        steady_at_(context.clock.Now()),
        committed_at_(steady_at_) {}

 private:
  absl::StatusOr<Duration> Step() override;
  absl::Status CleanUp(JobStoreChange& /*last*/) override { return absl::OkStatus(); }

  absl::Status BeginPass();
  // Returns a time that has certainly passed, or 0 if none is known.
  absl::StatusOr<int64_t> AdvanceSteadyTime(const std::vector<coordinator::v1::Backup>& own);
  absl::Status PruneJobs();
  absl::Status RemoveLeftovers(int64_t now_us);
  bool IsExpired(const coordinator::v1::Backup& backup,
                 const std::vector<coordinator::v1::Backup>& all, int64_t now_us) const;
  bool IsAbandoned(const coordinator::v1::Backup& backup) const;

  const JobContext& context_;
  Verifier verifier_;
  int64_t steady_us_;
  Instant steady_at_;
  Instant committed_at_;
  std::optional<Instant> pass_began_;
  Duration pass_period_{0};
};

// Returns the restore or export that reads the backup, or null.
JobPtr ReaderOf(const JobStore& job_store, const coordinator::v1::Backup& backup);

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_UPKEEP_JOB_H_
