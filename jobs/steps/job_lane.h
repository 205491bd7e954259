// JobLane runs some kinds of job of one term, one step at a time and in turn.
//
// Threads: one thread of its own. Methods block.
#ifndef RINGLEADER_JOBS_STEPS_JOB_LANE_H_
#define RINGLEADER_JOBS_STEPS_JOB_LANE_H_

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "common/async/backoff.h"
#include "jobs/steps/job.h"

namespace ringleader::backup {

class JobLane {
 public:
  struct Options {
    std::function<bool(JobInfo::Kind)> runs;
    std::function<std::unique_ptr<Job>(const StoredJob&)> make;
    // At most this many jobs for which `is_heavy` holds have an object. The others wait.
    std::function<bool(JobInfo::Kind)> is_heavy = [](JobInfo::Kind) { return false; };
    size_t heavy_max = 0;
    std::function<void(const JobInfo&)> on_end = [](const JobInfo&) {};
  };

  JobLane(Options options, JobStore& job_store, JobMonitor& monitor, const Clock& clock)
      : options_(std::move(options)), job_store_(job_store), monitor_(monitor), clock_(clock) {}

  // Gives each job that is due one step, while `goes_on` holds. Returns the time until the next one
  // is due.
  Duration Advance(absl::FunctionRef<bool()> goes_on);

 private:
  struct Slot {
    std::unique_ptr<Job> job;
    Instant stepped;
    Duration pause{0};
    async::Backoff backoff{std::chrono::milliseconds(100), std::chrono::seconds(3)};
    Instant error_stored;
  };

  // Returns the time until the job is due again.
  Duration AdvanceOne(const StoredJob& stored);
  void Failed(Slot& slot, const absl::Status& error);

  const Options options_;
  JobStore& job_store_;
  JobMonitor& monitor_;
  const Clock& clock_;
  std::map<std::string, Slot> slots_;
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_STEPS_JOB_LANE_H_
