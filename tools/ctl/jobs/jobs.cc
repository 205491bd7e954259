// ringctl job list|describe|cancel|resume.
#include <memory>

#include "common/base/status.h"
#include "ctl/frame/output.h"
#include "ctl/jobs/backup_session.h"

namespace ringleader::ctl {
namespace {

absl::Status RunJobCall(const Context& context, absl::string_view method, const std::string& job) {
  BackupSession::Request request;
  request.set_job(job);
  request.set_with_assignments(true);
  BackupSession session(context);
  const bool resumes = method == "ScheduleBackups";
  ASSIGN_OR_RETURN(BackupSession::Response response,
                   session.Call(resumes ? "DescribeJob" : method, request));
  if (resumes) {
    const coordinator::v1::JobInfo& paused = response.jobs(0);
    if (!paused.has_schedule() || paused.state() != coordinator::v1::JobInfo::STATE_RUNNING)
      return MakeError(ErrorKind::kValidation,
                       "only a backup schedule can be resumed, until it is canceled");
    request.set_table(paused.table());
    *request.mutable_schedule() = paused.schedule();
    ASSIGN_OR_RETURN(response, session.Call(method, request));
  }
  PrintJobs(context, response.jobs());
  if (method != "DescribeJob" || context.is_json()) return absl::OkStatus();
  for (const std::string& note : response.jobs(0).notes()) Print(note + "\n");
  return absl::OkStatus();
}

}  // namespace

void AddJobCommands(CLI::App& app, Context& context) {
  CLI::App* group = app.add_subcommand("job", "Follow backups, restores, imports and exports");
  group->require_subcommand(1);
  const auto job = std::make_shared<std::string>();
  const auto add = [&](const char* name, const char* help, const char* method) {
    return group->add_subcommand(name, help)->callback([&context, job, method] {
      context.run = [&context, job, method] { return RunJobCall(context, method, *job); };
    });
  };
  add("list", "List the running jobs and the latest ended ones", "ListJobs");
  for (CLI::App* command :
       {add("describe", "Show one job with its progress and its last error", "DescribeJob"),
        add("resume", "Continue a schedule that a restore has paused", "ScheduleBackups"),
        add("cancel", "Stop a job or a schedule, and remove its partial results", "CancelJob")}) {
    command->add_option("job", *job, "The job's id")->required();
  }
}

}  // namespace ringleader::ctl
