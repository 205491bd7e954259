// HistoryJob is the point-in-time recovery of one table. It keeps one continuous backup up to date.
// It starts another with a new scan when that one is old or broken; an old one records until its
// successor is available. The job ends when the table is deleted, and deletes the history when it
// is canceled.
#ifndef RINGLEADER_JOBS_BACKUP_HISTORY_JOB_H_
#define RINGLEADER_JOBS_BACKUP_HISTORY_JOB_H_

#include <memory>
#include <string>
#include <vector>

#include "jobs/backup/capture.h"

namespace ringleader::backup {

inline constexpr uint32_t kRetentionDaysMax = 35;

class HistoryJob : public Job {
 public:
  HistoryJob(const JobContext& context, StoredJob stored)
      : Job(context.job_store, context.clock, std::move(stored)), context_(context) {}

  bool IsWanted() const override;

 private:
  absl::StatusOr<Duration> Step() override;
  absl::Status CleanUp(JobStoreChange& last) override;

  // Returns the known problem of a backup that it records, or an empty string.
  std::string ProblemOf(int index) const;
  absl::Status BeginScan();
  absl::StatusOr<Duration> Advance(int index);
  absl::Status Checkpoint(int index);
  // Stops recording a backup. `cause` is empty if the history goes on without a gap.
  absl::Status Close(int index, const std::string& cause);
  absl::StatusOr<bool> IsRescanDue();

  const JobContext& context_;
  // As the record's positions, oldest first. Null: not read yet.
  std::vector<std::unique_ptr<Capture>> captures_;
  std::optional<Instant> passed_;  // when the oldest one last ended a pass
  uint64_t ticket_ = 0;            // that its current pass serves
};

v1::Job NewHistoryJob(const coordinator::v1::Table& table, uint32_t retention_days, int64_t now_us,
                      uint64_t random);

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_HISTORY_JOB_H_
