// Job is the base of all work that the runner executes. A job's whole state is its record, so the
// runner can drop the object at any time, and this or another process continues from the record.
//
// A step returns one of three kinds of error. DATA_LOSS is final and fails the job. ABORTED makes
// the runner create the object again from the record. Every other error is transient, and the step
// is repeated.
//
// Threads: the lane that runs the job. Methods block.
#ifndef RINGLEADER_JOBS_STEPS_JOB_H_
#define RINGLEADER_JOBS_STEPS_JOB_H_

#include <string>
#include <utility>

#include "jobs/steps/job_monitor.h"

namespace ringleader::backup {

class Job {
 public:
  Job(JobStore& job_store, const Clock& clock, StoredJob stored)
      : job_store_(job_store), clock_(clock), stored_(std::move(stored)) {}
  virtual ~Job() = default;
  Job(const Job&) = delete;
  Job& operator=(const Job&) = delete;

  // Does a bounded piece of work, or the clean-up of a job that is stopping. Returns the pause
  // before the next one. Success means that the job has advanced or is not due.
  absl::StatusOr<Duration> Run();
  // Returns true if the next step should not wait for the pause.
  virtual bool IsWanted() const { return false; }
  // Stores an error for later leaders to show.
  absl::Status StoreError(absl::string_view error);

  const v1::Job& record() const { return stored_.job; }
  const JobInfo& info() const { return stored_.job.info(); }
  uint64_t revision() const { return stored_.revision; }

 protected:
  virtual absl::StatusOr<Duration> Step() = 0;
  // Removes the partial results of a job that has failed or was canceled. Adds to `last` the
  // changes that are committed with the job's end.
  virtual absl::Status CleanUp(JobStoreChange& last) = 0;
  // Returns true if the job's end removes its record, because nobody will ask for its outcome.
  virtual bool IsForgottenAtEnd() const { return false; }

  // Replaces the record with `next`, together with the changes in `with`.
  absl::Status Commit(v1::Job next, JobStoreChange with = {});
  absl::Status Succeed(v1::Job next, JobStoreChange with = {});

 private:
  absl::Status Store(v1::Job next, JobStoreChange with);

  JobStore& job_store_;
  const Clock& clock_;
  StoredJob stored_;
};

// Asks the job to stop and to remove its partial results. Does nothing unless it is running.
absl::Status CancelJob(JobStore& job_store, const std::string& id);

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_STEPS_JOB_H_
