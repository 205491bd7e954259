// JobMonitor follows the progress of the jobs of one term and derives their alarms. A job that
// should have advanced and has not has an alarm, whatever the cause, so that a thread that hangs
// cannot hide one. It also passes requests to catch up from callers to histories, and notes
// the calls that keep a snapshot alive, and why one has ended.
//
// Thread-safe. No method blocks.
#ifndef RINGLEADER_JOBS_STEPS_JOB_MONITOR_H_
#define RINGLEADER_JOBS_STEPS_JOB_MONITOR_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "common/base/mutex.h"
#include "common/env/clock.h"
#include "jobs/steps/job_store.h"

namespace ringleader::backup {

class JobMonitor {
 public:
  // `suspected_cause` explains a stall without an error, or returns an empty string.
  JobMonitor(const Clock& clock, std::function<std::string()> suspected_cause)
      : clock_(clock), suspected_cause_(std::move(suspected_cause)), began_(clock.Now()) {}

  // Notes that the job has advanced, and has nothing to do for `pause`.
  void Advanced(const std::string& id, Duration pause = Duration(0));
  void SetProgress(const std::string& id, double progress);
  // Notes an error. Returns true if it is the first since the job has advanced.
  bool Failed(const std::string& id, std::string error);
  void Forget(const std::string& id);

  // Returns the job as users see it: with its current progress, last error and alarm.
  JobInfo Describe(const v1::Job& job);

  // Asks a history for a pass that begins after this call, and returns the ticket for it.
  uint64_t RequestPass(const std::string& id);
  // Returns the newest ticket, which a pass that begins now serves.
  uint64_t NewestTicket(const std::string& id);
  void PassCommitted(const std::string& id, uint64_t ticket);
  bool IsServed(const std::string& id, uint64_t ticket);

  void NoteCall(const std::string& id);
  // Returns the time since the job's last call, or since this term has met the job.
  Duration SinceCall(const std::string& id);
  // Keep and return the reason for the end of a job that leaves no record. It is empty if this term
  // has not noted one, or many others since.
  void NoteEnd(const std::string& id, std::string why);
  std::string WhyEnded(const std::string& id);

 private:
  struct Activity {
    std::optional<Instant> advanced;  // in this term
    Instant seen;                     // when the monitor first met the job
    Instant called;
    int64_t advanced_us = 0;
    Duration pause{0};
    std::optional<double> progress;
    std::optional<Instant> failing_since;
    std::string error;
    uint64_t requested = 0;
    uint64_t served = 0;
  };

  Activity& ActivityOf(const std::string& id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::string StallOf(const JobInfo& info, const Activity& activity) const;
  bool IsRecent(int64_t time_us) const;

  const Clock& clock_;
  const std::function<std::string()> suspected_cause_;
  const Instant began_;
  Mutex mutex_;
  std::map<std::string, Activity> activities_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, std::string> ends_ ABSL_GUARDED_BY(mutex_);  // ids begin with their time
};

// Returns a phrase such as "the restore of table orders".
std::string JobName(const JobInfo& info);

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_STEPS_JOB_MONITOR_H_
