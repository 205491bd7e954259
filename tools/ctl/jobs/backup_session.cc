#include "ctl/jobs/backup_session.h"

#include <unistd.h>

#include <iostream>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "ctl/frame/output.h"

namespace ringleader::ctl {
namespace {

using coordinator::v1::JobInfo;

constexpr Duration kBackupPollPause = std::chrono::milliseconds(250);
// A poll may fail during a change of the metadata leader, while the job goes on.
constexpr int kFailedPollsMax = 6;

// Turns KIND_CLUSTER_RESTORE into cluster-restore.
std::string EnumWord(const std::string& name) {
  return absl::StrReplaceAll(absl::AsciiStrToLower(name.substr(name.find('_') + 1)), {{"_", "-"}});
}

std::string JobSubject(const JobInfo& job) {
  if (!job.has_schedule()) return job.backup();
  return absl::StrCat(job.schedule().name(), " every ",
                      absl::FormatDuration(absl::Seconds(job.schedule().every_s())), ", kept ",
                      absl::FormatDuration(absl::Seconds(job.schedule().keep_s())));
}

}  // namespace

BackupSession::~BackupSession() {
  if (has_progress_) std::cerr << "\r\033[K";
}

absl::StatusOr<BackupSession::Response> BackupSession::Call(absl::string_view method,
                                                            const Request& request) {
  absl::StatusOr<Response> response = connection_->Administer<Response>(method, request);
  if (KindOf(response.status()) != ErrorKind::kTableInUse) return response;
  return MakeError(ErrorKind::kConflict, response.status().message());
}

absl::StatusOr<BackupSession::Response> BackupSession::Poll(absl::string_view method,
                                                            const Request& request,
                                                            double progress) {
  ShowProgress(progress);
  for (int failures = 0;; ++failures) {
    connection_->AwaitMapWhere(kBackupPollPause, [](const client::ClusterMap&) { return false; });
    absl::StatusOr<Response> response = Call(method, request);
    if (response.ok() && !response->jobs().empty()) ShowAlarm(response->jobs(0).alarm());
    if (response.ok() && !response->backups().empty() && response->backups(0).recording())
      ShowAlarm(response->backups(0).failure());
    const ErrorKind kind = KindOf(response.status());
    if ((kind != ErrorKind::kUnavailable && kind != ErrorKind::kUnknownOutcome) ||
        failures == kFailedPollsMax)
      return response;
  }
}

void BackupSession::ShowAlarm(const std::string& alarm) {
  if (std::exchange(has_alarm_, !alarm.empty()) || alarm.empty() || context_.is_json()) return;
  std::cerr << (has_progress_ ? "\r\033[K" : "") << "warning: " << alarm << "\n";
}

void BackupSession::ShowProgress(double progress) {
  if (context_.is_json() || isatty(STDERR_FILENO) == 0) return;
  has_progress_ = true;
  std::cerr << absl::StrFormat("\r%3.0f%%", 100 * progress) << std::flush;
}

std::string BackupTimeText(int64_t time_us) {
  return time_us == 0 ? "-"
                      : absl::FormatTime("%Y-%m-%dT%H:%M:%E6SZ", absl::FromUnixMicros(time_us),
                                         absl::UTCTimeZone());
}

void PrintJobs(const Context& context, const google::protobuf::RepeatedPtrField<JobInfo>& jobs) {
  Table rows({"job", "kind", "table", "state", "progress", "advanced", "backup", "worker", "alarm",
              "error"});
  rows.SetHeading("error", "last error");
  for (const JobInfo& job : jobs) {
    const bool is_endless =
        job.kind() == JobInfo::KIND_SCHEDULE || job.kind() == JobInfo::KIND_UPKEEP ||
        job.kind() == JobInfo::KIND_TRIGGER || job.kind() == JobInfo::KIND_REPLICATION;
    rows.Add({job.id(), EnumWord(JobInfo::Kind_Name(job.kind())), job.table(),
              job.paused() && job.state() == JobInfo::STATE_RUNNING
                  ? "paused"
                  : EnumWord(JobInfo::State_Name(job.state())),
              is_endless ? "-" : absl::StrFormat("%d%%", static_cast<int>(100 * job.progress())),
              BackupTimeText(job.progress_us()), JobSubject(job), job.worker(), job.alarm(),
              job.error()});
  }
  Print(context.is_json() ? rows.Json() : rows.Text());
}

}  // namespace ringleader::ctl
