#include "jobs/calls/calls.h"

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "jobs/backup/backup_catalog.h"
#include "model/large_items.h"

namespace ringleader::backup {
namespace {

constexpr Duration kJobPollPause = std::chrono::milliseconds(20);
constexpr int kJobPollsMax = 75;

}  // namespace

absl::StatusOr<v1::Job> NewJobFor(const BackupCall& call, JobInfo::Kind kind,
                                  const std::string& table) {
  ASSIGN_OR_RETURN(const ClusterView view, call.context.catalog.View());
  v1::Job job = NewJob(kind, table, view.now_us, call.random);
  job.set_request_id(call.request.request_id());
  return job;
}

JobPtr EarlierJobOf(const BackupCall& call, JobInfo::Kind kind) {
  const uint64_t request_id = call.request.request_id();
  if (request_id == 0) return nullptr;
  return call.context.job_store.FindIf([request_id, kind](const v1::Job& job) {
    return job.request_id() == request_id && job.info().kind() == kind;
  });
}

absl::StatusOr<JobPtr> AwaitJob(const JobContext& context, const std::string& id,
                                absl::FunctionRef<bool(const v1::Job&)> is_ready) {
  for (int poll = 0;; ++poll) {
    JobPtr stored = context.job_store.Find(id);
    if (stored == nullptr) return absl::NotFoundError("There is no job " + id);
    if (HasEnded(stored->job.info()) || is_ready(stored->job)) return stored;
    if (poll == kJobPollsMax) {
      const JobInfo info = context.monitor.Describe(stored->job);
      return absl::UnavailableError(absl::StrCat(JobName(info), " continues as job ", id,
                                                 info.error().empty() ? "" : ": ", info.error()));
    }
    RETURN_IF_ERROR(context.waits.Pause(kJobPollPause));
  }
}

absl::StatusOr<v1::Manifest> FindRequested(const BackupCall& call) {
  ASSIGN_OR_RETURN(v1::Manifest manifest, call.context.backups.Find(call.request.backup()));
  const std::string& table = manifest.backup().table().name();
  if (table == call.request.table() && !model::IsReservedTable(table)) return manifest;
  return absl::NotFoundError("Backup not found: " + call.request.backup());
}

BackupResponse ResponseWith(const JobContext& context, const v1::Job& job) {
  BackupResponse response;
  *response.add_jobs() = context.monitor.Describe(job);
  return response;
}

}  // namespace ringleader::backup
