// JobSession owns everything that the blocking steps of one term of metadata leadership use. A
// thread that still holds the session of an earlier term changes nothing, because its fence is old.
//
// Thread-safe, except that each lane belongs to one thread.
#ifndef RINGLEADER_JOBS_JOB_SESSION_H_
#define RINGLEADER_JOBS_JOB_SESSION_H_

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/metrics/counters.h"
#include "jobs/backup/backup_catalog.h"
#include "jobs/backup/job_context.h"
#include "jobs/runner/runner.h"
#include "jobs/steps/job_lane.h"

namespace ringleader::backup {

struct BackupOptions {
  std::string location = {};     // names the store in messages
  ObjectStore* store = nullptr;  // outlives the runner; null: no location is configured
  AwsClient* s3 = nullptr;       // outlives the runner; null: no S3 server is configured
  BackupFiles::ReadKeys read_keys = nullptr;
  std::function<bool(const access::v1::Record&)> opens_secret = [](const access::v1::Record&) {
    return false;
  };
  JobLimits limits = {};
  // Returns whether this coordinator leads the metadata. Only the collection of metrics calls it.
  std::function<bool()> leads = [] { return false; };
  uint32_t place = 0;  // of this process; see NewWriterId
};

// The state that outlives the terms.
struct BackupProcess {
  BackupProcess(BackupOptions given, const Clock& clock)
      : options(std::move(given)), began(clock.Now()), watch(options.location, clock) {}

  const BackupOptions options;
  const Instant began;
  LocationWatch watch;
  StripedCounter failures;
  std::atomic<int> waiting_calls = 0;
};

class JobSession {
 public:
  // `wake_lanes` is called on any thread.
  JobSession(BackupProcess& process, const jobs::Term& term, uint64_t formation,
             std::function<void()> wake_lanes);

  // Takes the job records, and adopts the jobs that have none. Blocks.
  absl::Status Open(const std::vector<coordinator::v1::JobRecord>& records, bool has_location);
  // Makes the lanes start no further step.
  void Close() { is_closed_ = true; }

  const JobContext& context() const { return context_; }
  // Gives each due job of one lane a step, and returns the time until the next is due. Loads have a
  // lane of their own, so that they delay no backup and no history. Blocks.
  Duration Advance(bool loads);
  // See BackupLocation::RenewToken. Blocks.
  absl::StatusOr<std::string> RenewToken();

  // Returns one sentence for each job and each backup that needs attention. Does not block.
  std::vector<std::string> Alarms();
  // Returns how far the history that lags most is behind `now_us`. Does not block.
  Duration Lag(int64_t now_us) const;
  // Returns the number of backups and schedules that have an alarm, and of schedules whose next
  // backup is overdue, as it is if they are paused. Does not block.
  size_t CountStopped(int64_t now_us);

 private:
  JobLane::Options LaneOptions(bool loads, StripedCounter& failures);

  std::atomic<bool> is_closed_ = false;
  BlockingRouter router_;
  CatalogClient catalog_;
  JobStore job_store_;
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
