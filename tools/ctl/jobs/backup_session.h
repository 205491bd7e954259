// BackupSession makes ringctl's calls on backups and jobs, and shows their progress.
#ifndef RINGLEADER_CTL_JOBS_BACKUP_SESSION_H_
#define RINGLEADER_CTL_JOBS_BACKUP_SESSION_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "ctl/frame/context.h"

namespace ringleader::ctl {

class BackupSession {
 public:
  using Request = coordinator::v1::BackupRequest;
  using Response = coordinator::v1::BackupResponse;

  explicit BackupSession(const Context& context)
      : context_(context), connection_(context.Connect()) {}
  ~BackupSession();
  BackupSession(const BackupSession&) = delete;
  BackupSession& operator=(const BackupSession&) = delete;

  absl::StatusOr<Response> Call(absl::string_view method, const Request& request);
  // Shows the progress on a terminal, waits briefly, and repeats a call that only reads. Reports a
  // job's alarm on standard error, because the job goes on waiting.
  absl::StatusOr<Response> Poll(absl::string_view method, const Request& request, double progress);
  void ShowProgress(double progress);

 private:
  void ShowAlarm(const std::string& alarm);

  const Context& context_;
  const std::unique_ptr<client::Connection> connection_;
  bool has_progress_ = false;
  bool has_alarm_ = false;
};

// Returns a time such as 2026-01-31T12:00:00.000000Z, or "-" for 0.
std::string BackupTimeText(int64_t time_us);
void PrintJobs(const Context& context,
               const google::protobuf::RepeatedPtrField<coordinator::v1::JobInfo>& jobs);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_JOBS_BACKUP_SESSION_H_
