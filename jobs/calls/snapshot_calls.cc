#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "jobs/backup/snapshot_job.h"
#include "jobs/backup/snapshot_scan.h"
#include "jobs/calls/calls.h"
#include "jobs/snapshot/page_merger.h"
#include "model/table_schema.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::Table;

constexpr std::ptrdiff_t kSnapshotsMax = 64;

absl::Status SnapshotHasEnded(const JobContext& context, const std::string& id) {
  const std::string why = context.monitor.WhyEnded(id);
  return absl::DataLossError(absl::StrCat(
      "the snapshot has ended, because ",
      why.empty() ? "it was canceled, its reader was paused for too long, or a disk ran short"
                  : why));
}

// The caller was authorized for the request's table, so the job must be of that one.
JobPtr RequestedSnapshot(const BackupCall& call) {
  const JobPtr found = call.request.job().empty() ? EarlierJobOf(call, JobInfo::KIND_SNAPSHOT)
                                                  : call.context.job_store.Find(call.request.job());
  const bool matches = found != nullptr && found->job.info().kind() == JobInfo::KIND_SNAPSHOT &&
                       found->job.info().table() == call.request.table();
  return matches ? found : nullptr;
}

absl::Status CheckSnapshotSubject(const BackupCall& call) {
  const std::string& name = call.request.table();
  if (name != snapshot::kRedisSubject) {
    RETURN_IF_ERROR(model::ValidateName(name, "TableName"));
    ASSIGN_OR_RETURN(const Table table, call.context.catalog.Describe(name));
    if (table.state() != coordinator::v1::TABLE_STATE_ACTIVE) {
      return absl::FailedPreconditionError(
          absl::StrCat("table ", name, " is being created, restored or deleted"));
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> StartSnapshotJob(const BackupCall& call) {
  JobStore& job_store = call.context.job_store;
  if (const JobPtr earlier = RequestedSnapshot(call)) return earlier->job.info().id();
  const auto is_snapshot = [](const JobPtr& each) {
    return each->job.info().kind() == JobInfo::KIND_SNAPSHOT;
  };
  if (std::ranges::count_if(job_store.Jobs(), is_snapshot) >= kSnapshotsMax) {
    return absl::FailedPreconditionError(absl::StrCat(
        kSnapshotsMax, " exports are running already; `ringctl job list` shows their snapshots"));
  }
  ASSIGN_OR_RETURN(const v1::Job job,
                   NewJobFor(call, JobInfo::KIND_SNAPSHOT, call.request.table()));
  RETURN_IF_ERROR(job_store.Commit({.jobs = {{job}}}).status());
  return job.info().id();
}

// A partition that is throttled, slow or being recovered may serve the next attempt.
absl::Status AsRepeatable(const absl::Status& error) {
  return absl::IsDataLoss(error) || absl::IsInvalidArgument(error)
             ? error
             : absl::UnavailableError(error.message());
}

}  // namespace

CallResult BeginSnapshot(const BackupCall& call) {
  const JobContext& context = call.context;
  RETURN_IF_ERROR(CheckSnapshotSubject(call));
  ASSIGN_OR_RETURN(const std::string id, StartSnapshotJob(call));
  context.monitor.NoteCall(id);
  const absl::StatusOr<JobPtr> stored =
      AwaitJob(context, id, [](const v1::Job& job) { return job.has_held(); });
  if (!stored.ok()) return AsRepeatable(stored.status());
  StoredJob next = **stored;
  if (next.job.info().state() != JobInfo::STATE_RUNNING)
    return absl::UnavailableError(SnapshotHasEnded(context, id).message());
  absl::StatusOr<coordinator::v1::Snapshot> fixed = FixSnapshot(context, next.job.held());
  // Its archives may have lacked images while the moment was fixed. Only a late copy gets here.
  if (const JobPtr now = context.job_store.Find(id); now != nullptr && now->job.held().is_read())
    return absl::InvalidArgumentError("the snapshot is being read, and cannot begin again");
  // A Redis database may have been used first or flushed between the holding and the moment.
  ASSIGN_OR_RETURN(const std::vector<Table> tables, TablesOfSnapshot(context, next.job.info()));
  if (!std::ranges::equal(tables, next.job.held().tables(), {}, &Table::id, &Table::id) ||
      (tables.empty() && call.request.table() != snapshot::kRedisSubject)) {
    next.job.clear_held();
    RETURN_IF_ERROR(context.job_store.Commit({.jobs = {std::move(next)}}).status());
    return absl::UnavailableError("the tables have changed while the snapshot began");
  }
  if (!fixed.ok()) return AsRepeatable(fixed.status());
  if (next.job.held().time_us() == 0 && !tables.empty()) {
    next.job.mutable_held()->set_time_us(fixed->time_us());
    RETURN_IF_ERROR(context.job_store.Commit({.jobs = {std::move(next)}}).status());
  }
  fixed->set_job(id);
  fixed->set_lease_ms(context.limits.snapshot_lease / std::chrono::milliseconds(1));
  BackupResponse response;
  *response.mutable_snapshot() = *std::move(fixed);
  return response;
}

CallResult ReadSnapshot(const BackupCall& call) {
  const JobPtr stored = RequestedSnapshot(call);
  if (stored == nullptr || stored->job.info().state() != JobInfo::STATE_RUNNING)
    return SnapshotHasEnded(call.context, call.request.job());
  call.context.monitor.NoteCall(stored->job.info().id());
  BackupResponse response;
  if (call.request.cursor().empty()) return response;
  absl::StatusOr<coordinator::v1::SnapshotPage> page =
      ReadSnapshotPage(call.context, stored->job, call.request.cursor());
  if (!page.ok()) return AsRepeatable(page.status());
  *response.mutable_page() = *std::move(page);
  return response;
}

// The release goes on by itself. The call waits for it, so that the caller's next command finds the
// table as it was.
CallResult EndSnapshot(const BackupCall& call) {
  const JobContext& context = call.context;
  const JobPtr stored = RequestedSnapshot(call);
  if (stored == nullptr) return BackupResponse();
  const JobInfo& info = stored->job.info();
  RETURN_IF_ERROR(CancelJob(context.job_store, info.id()));
  const absl::Status ended =
      AwaitJob(context, info.id(), [](const v1::Job&) { return false; }).status();
  if (absl::IsNotFound(ended) && stored->job.has_held()) {
    for (const Table& table : TablesOfSnapshot(context, info).value_or(std::vector<Table>())) {
      if (!context.catalog.AwaitApplied(table).ok()) break;
    }
  }
  return BackupResponse();
}

}  // namespace ringleader::backup
