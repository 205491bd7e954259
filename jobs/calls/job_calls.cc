#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "jobs/calls/calls.h"
#include "model/table_schema.h"

namespace ringleader::backup {
namespace {

constexpr uint32_t kScheduleSecondsMax = 366 * 86'400;
constexpr uint64_t kScheduledBackupsMax = 1000;

absl::StatusOr<JobPtr> RequestedJob(const BackupCall& call) {
  if (JobPtr found = call.context.job_store.Find(call.request.job())) return found;
  if (absl::StrContains(call.request.job(), '/')) {
    return absl::InvalidArgumentError(
        "Manage triggers with `ringctl trigger`, and replication with `ringctl replica`");
  }
  return absl::NotFoundError(absl::StrCat("There is no job ", call.request.job().substr(0, 64),
                                          "; `ringctl job list` shows them"));
}

absl::Status CheckSchedule(const coordinator::v1::BackupSchedule& schedule) {
  RETURN_IF_ERROR(model::ValidateName(schedule.name(), "BackupName"));
  if (schedule.every_s() == 0 || schedule.every_s() > kScheduleSecondsMax || schedule.keep_s() == 0)
    return absl::InvalidArgumentError(
        "A schedule needs an interval of 1 second to 366 days, and a retention");
  if (schedule.keep_s() / schedule.every_s() <= kScheduledBackupsMax) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("A schedule may keep at most ",
                                                 kScheduledBackupsMax,
                                                 " backups; use point-in-time recovery for more"));
}

}  // namespace

CallResult ListJobs(const BackupCall& call) {
  BackupResponse response;
  for (const JobPtr& stored : call.context.job_store.Jobs())
    *response.add_jobs() = call.context.monitor.Describe(stored->job);
  return response;
}

CallResult DescribeJob(const BackupCall& call) {
  ASSIGN_OR_RETURN(const JobPtr stored, RequestedJob(call));
  return ResponseWith(call.context, stored->job);
}

CallResult CancelJobCall(const BackupCall& call) {
  ASSIGN_OR_RETURN(const JobPtr stored, RequestedJob(call));
  const JobInfo& info = stored->job.info();
  if (info.kind() == JobInfo::KIND_UPKEEP)
    return absl::InvalidArgumentError("The verification of backups cannot be canceled");
  if (info.kind() == JobInfo::KIND_HISTORY && !HasEnded(info)) {
    return absl::InvalidArgumentError(
        absl::StrCat("Canceling this job would delete the table's history. To do that, run "
                     "`ringctl backup continuous ",
                     info.table(), " off`"));
  }
  RETURN_IF_ERROR(CancelJob(call.context.job_store, info.id()));
  // The clean-up goes on by itself, and the state shows it.
  AwaitJob(call.context, info.id(), [](const v1::Job&) { return false; }).IgnoreError();
  if (info.kind() == JobInfo::KIND_SNAPSHOT && call.context.job_store.Find(info.id()) == nullptr) {
    v1::Job forgotten = stored->job;
    forgotten.mutable_info()->set_state(JobInfo::STATE_CANCELED);
    return ResponseWith(call.context, forgotten);
  }
  ASSIGN_OR_RETURN(const JobPtr after, RequestedJob(call));
  if (!after->job.canceled())
    return absl::FailedPreconditionError(absl::StrCat("Job ", info.id(), " has ended already"));
  return ResponseWith(call.context, after->job);
}

// A schedule of the same name and table is changed, so that its backups still expire together.
CallResult ScheduleBackups(const BackupCall& call) {
  const JobContext& context = call.context;
  const BackupRequest& request = call.request;
  RETURN_IF_ERROR(CheckSchedule(request.schedule()));
  if (!request.table().empty()) {
    RETURN_IF_ERROR(model::ValidateName(request.table(), "TableName"));
    RETURN_IF_ERROR(context.catalog.Describe(request.table()).status());
  }
  const JobPtr existing = context.job_store.FindIf([&request](const v1::Job& job) {
    const JobInfo& info = job.info();
    return info.kind() == JobInfo::KIND_SCHEDULE && info.state() == JobInfo::STATE_RUNNING &&
           info.table() == request.table() && info.schedule().name() == request.schedule().name();
  });
  StoredJob next;
  if (existing != nullptr) {
    next = *existing;
    const int64_t longer_s =
        int64_t{request.schedule().every_s()} - next.job.info().schedule().every_s();
    next.job.set_due_us(next.job.due_us() + longer_s * 1'000'000);
  } else {
    ASSIGN_OR_RETURN(next.job, NewJobFor(call, JobInfo::KIND_SCHEDULE, request.table()));
  }
  next.job.mutable_info()->clear_paused();
  *next.job.mutable_info()->mutable_schedule() = request.schedule();
  RETURN_IF_ERROR(context.job_store.Commit({.jobs = {next}}).status());
  return ResponseWith(context, next.job);
}

}  // namespace ringleader::backup
