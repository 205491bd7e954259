// ProcessStart remembers when it was constructed, which its owner does as the process starts.
#ifndef RINGLEADER_JOBS_RUNNER_PROCESS_START_H_
#define RINGLEADER_JOBS_RUNNER_PROCESS_START_H_

#include "common/env/clock.h"

namespace ringleader::jobs {

class ProcessStart {
 public:
  // The clock outlives the object.
  explicit ProcessStart(const Clock& clock) : clock_(clock) {}

  // Returns the time of day as the clock showed it then.
  int64_t wall_us() const { return wall_us_; }
  Duration Uptime() const { return HolderElapsed(started_, clock_.Now()); }

 private:
  const Clock& clock_;
  const Instant started_ = clock_.Now();
  const int64_t wall_us_ = clock_.WallMicros();
};

}  // namespace ringleader::jobs

#endif  // RINGLEADER_JOBS_RUNNER_PROCESS_START_H_
