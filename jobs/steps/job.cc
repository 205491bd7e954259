#include "jobs/steps/job.h"

#include "common/base/check.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "model/item_codec.h"

namespace ringleader::backup {
namespace {

constexpr size_t kJobErrorBytesMax = 1024;
constexpr int kCancelAttemptsMax = 10;

std::string StoredError(absl::string_view error) {
  return model::Readable(error.substr(0, kJobErrorBytesMax));
}

}  // namespace

absl::Status Job::Store(v1::Job next, JobStoreChange with) {
  CHECK(!HasEnded(info())) << "job " << info().id() << " changes after its end";
  CHECK_EQ(next.info().id(), info().id());
  if (HasEnded(next.info()) && IsForgottenAtEnd()) {
    with.removed_jobs.push_back(std::make_shared<StoredJob>(stored_));
  } else {
    with.jobs.push_back({next, stored_.revision});
  }
  ASSIGN_OR_RETURN(const ChangeResult result, job_store_.Commit(std::move(with)));
  stored_ = {std::move(next), result.revision};
  return absl::OkStatus();
}

absl::Status Job::Commit(v1::Job next, JobStoreChange with) {
  next.mutable_info()->set_progress_us(clock_.WallMicros());
  return Store(std::move(next), std::move(with));
}

absl::Status Job::Succeed(v1::Job next, JobStoreChange with) {
  JobInfo& ended = *next.mutable_info();
  ended.set_state(JobInfo::STATE_SUCCEEDED);
  ended.set_progress(1);
  ended.clear_error();
  ended.set_ended_us(clock_.WallMicros());
  next.clear_captures();
  next.clear_load();
  return Commit(std::move(next), std::move(with));
}

absl::Status Job::StoreError(absl::string_view error) {
  if (info().state() != JobInfo::STATE_RUNNING || info().error() == StoredError(error))
    return absl::OkStatus();
  v1::Job next = record();
  next.mutable_info()->set_error(StoredError(error));
  return Store(std::move(next), {});
}

absl::StatusOr<Duration> Job::Run() {
  if (info().state() == JobInfo::STATE_RUNNING) {
    const absl::StatusOr<Duration> stepped = Step();
    const bool is_final = absl::IsDataLoss(stepped.status()) ||
                          (absl::IsUnavailable(stepped.status()) && MUTANT("outage-ends-job"));
    if (!is_final) return stepped;
    LogError(JobName(info()), " has failed: ", stepped.status().message());
    v1::Job next = record();
    next.mutable_info()->set_state(JobInfo::STATE_STOPPING);
    next.mutable_info()->set_error(StoredError(stepped.status().message()));
    RETURN_IF_ERROR(Commit(std::move(next)));
  }
  JobStoreChange last;
  RETURN_IF_ERROR(CleanUp(last));
  v1::Job next = record();
  next.mutable_info()->set_state(next.canceled() ? JobInfo::STATE_CANCELED : JobInfo::STATE_FAILED);
  next.mutable_info()->set_ended_us(clock_.WallMicros());
  next.clear_captures();
  next.clear_load();
  RETURN_IF_ERROR(Commit(std::move(next), std::move(last)));
  return Duration(0);
}

absl::Status CancelJob(JobStore& job_store, const std::string& id) {
  absl::Status status;
  for (int attempt = 0; attempt < kCancelAttemptsMax; ++attempt) {
    const JobPtr found = job_store.Find(id);
    if (found == nullptr || found->job.info().state() != JobInfo::STATE_RUNNING)
      return absl::OkStatus();
    StoredJob next = *found;
    next.job.mutable_info()->set_state(JobInfo::STATE_STOPPING);
    next.job.mutable_info()->clear_error();
    next.job.set_canceled(true);
    status = job_store.Commit({.jobs = {std::move(next)}}).status();
    if (!absl::IsAborted(status)) return status;
  }
  return absl::UnavailableError(status.message());
}

}  // namespace ringleader::backup
