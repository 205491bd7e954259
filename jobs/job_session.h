// JobSession owns everything that the job runner uses during one term of metadata leadership. A
// thread that still holds the session of an earlier term changes nothing, because its fence is old.
//
// Thread-safe, except that each lane belongs to one thread.
#ifndef RINGLEADER_JOBS_JOB_SESSION_H_
#define RINGLEADER_JOBS_JOB_SESSION_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/metrics/counters.h"
#include "jobs/backup/backup_catalog.h"
#include "jobs/backup/job_context.h"
#include "jobs/runner/job_lane.h"

namespace ringleader::backup {

// The parts of the runner that outlive its sessions.
struct RunnerParts {
  const JobLimits& limits;
  Clock& clock;
  Waits& waits;
  BlockingRouter& router;
  MetadataPort& metadata;
  LocationWatch& watch;
  StripedCounter& failures;
  ObjectStore* store = nullptr;
  AwsClient* s3 = nullptr;
  BackupFiles::ReadKeys read_keys = nullptr;
  std::function<void()> wake_lanes = nullptr;
};

class JobSession {
 public:
  // Reads the job records, and adopts the jobs that have none. Blocks.
  static absl::StatusOr<std::shared_ptr<JobSession>> Open(const RunnerParts& parts, Fence fence);
  JobSession(const RunnerParts& parts, Fence fence, uint64_t formation);

  const Fence& fence() const { return catalog_.fence(); }
  const JobContext& context() const { return context_; }
  // Backups and histories have a lane of their own, so that no load delays them.
  JobLane& backup_lane() { return backup_lane_; }
  JobLane& load_lane() { return load_lane_; }

  // Returns one sentence for each job and each backup that needs attention. Does not block.
  std::vector<std::string> Alarms();
  // Returns how far the history that lags most is behind `now_us`. Does not block.
  Duration Lag(int64_t now_us) const;

 private:
  JobLane::Options LaneOptions(bool loads, StripedCounter& failures);

  CatalogClient catalog_;
  JobBoard board_;
  JobMonitor monitor_;
  BackupLocation location_;
  BackupFiles files_;
  BackupCatalog backups_;
  const JobContext context_;
  JobLane backup_lane_;
  JobLane load_lane_;
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_JOB_SESSION_H_
