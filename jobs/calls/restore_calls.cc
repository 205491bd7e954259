#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "jobs/backup/backup_catalog.h"
#include "jobs/backup/capture.h"
#include "jobs/backup/restorable_times.h"
#include "jobs/backup/restore_points.h"
#include "jobs/calls/calls.h"
#include "jobs/transfer/cluster_restore_job.h"
#include "jobs/transfer/existing_tables.h"
#include "jobs/transfer/export_files.h"
#include "jobs/transfer/load_plan.h"
#include "jobs/transfer/transfers.h"
#include "model/error_cause.h"
#include "model/table_schema.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::Backup;
using coordinator::v1::Table;

// A point whose backup has no id stands for the latest state of the table, which the job awaits.
absl::StatusOr<RestorePoint> PointOfTable(const JobContext& context, const std::string& name,
                                          int64_t time_us) {
  RETURN_IF_ERROR(model::ValidateName(name, "TableName"));
  const absl::StatusOr<Table> table = context.catalog.Describe(name);
  if (!absl::IsNotFound(table.status())) RETURN_IF_ERROR(table.status());
  const bool is_active = table.ok() && table->state() == coordinator::v1::TABLE_STATE_ACTIVE;
  const JobPtr history = RunningHistoryOf(context, name);
  // A history that is ahead of the clocks has to notice that first.
  ASSIGN_OR_RETURN(const ClusterView view, context.catalog.View());
  const auto holds_time = [&](const v1::CapturePosition& position) {
    return time_us <= position.latest_us() &&
           position.latest_us() <= view.now_us + kExactWithinMicros;
  };
  const bool is_copied = history != nullptr && time_us != 0 &&
                         std::ranges::any_of(history->job.captures(), holds_time);
  if (history == nullptr || is_copied) return FindRestorePoint(context, name, 0, time_us);
  ASSIGN_OR_RETURN(const bool is_current, CatchUp(context, history->job.info().id()));
  const bool may_wait = time_us == 0 && is_active && table->id() == history->job.table_id();
  if (is_current) {
    absl::StatusOr<RestorePoint> point = FindRestorePoint(context, name, 0, time_us);
    if (!may_wait || !absl::IsFailedPrecondition(point.status())) return point;
  }
  if (may_wait) {
    RestorePoint awaited;
    *awaited.backup.mutable_table() = *table;
    return awaited;
  }
  const auto is_ahead = [&view](const v1::CapturePosition& position) {
    return position.latest_us() > view.now_us + kExactWithinMicros;
  };
  if (time_us != 0 && (history->job.history().is_inexact() ||
                       std::ranges::none_of(history->job.captures(), is_ahead))) {
    absl::StatusOr<RestorePoint> point = FindRestorePoint(context, name, 0, time_us);
    // No pass can help a time that the history has passed, and wrong clocks make every pass late.
    const bool is_passed = std::ranges::any_of(
        history->job.captures(),
        [time_us](const auto& position) { return time_us <= position.latest_us(); });
    if (point.ok() || is_passed || time_us > view.now_us) return point;
  }
  const std::string error = context.monitor.Describe(history->job).error();
  return absl::UnavailableError(absl::StrCat("the newest changes of table ", name,
                                             " are not copied yet", error.empty() ? "" : ": ",
                                             error));
}

absl::Status CheckAvailable(const Backup& backup) {
  if (backup.state() == Backup::STATE_AVAILABLE) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat("Backup ", backup.id(),
                                                    backup.state() == Backup::STATE_CREATING
                                                        ? " is still being created"
                                                        : " has failed: " + backup.failure()));
}

absl::StatusOr<RestorePoint> PointOfBackup(const BackupCall& call) {
  const JobContext& context = call.context;
  const int64_t time_us = call.request.time_us();
  const JobPtr writer = context.backups.WriterOf(call.request.backup());
  if (writer != nullptr && writer->job.info().kind() == JobInfo::KIND_HISTORY) {
    ASSIGN_OR_RETURN(const bool is_current, CatchUp(context, writer->job.info().id()));
    if (!is_current && time_us == 0)
      return absl::UnavailableError("the newest changes are not copied yet");
  }
  ASSIGN_OR_RETURN(const v1::Manifest manifest, FindRequested(call));
  Backup backup = manifest.backup();
  if (backup.whole_cluster())
    return absl::InvalidArgumentError(
        "This is a backup of a whole cluster; use `ringctl backup restore --all`");
  RETURN_IF_ERROR(CheckAvailable(backup));
  backup.clear_superseded();  // the caller has chosen this backup
  ASSIGN_OR_RETURN(backup, ChooseForTime({backup}, time_us, "backup " + backup.id()));
  const int64_t chosen_us = time_us != 0 ? time_us : backup.latest_us();
  return RestorePoint{std::move(backup), chosen_us};
}

CallResult ResponseOfRestore(const JobContext& context, const v1::Job& job) {
  BackupResponse response = ResponseWith(context, job);
  const JobInfo& info = response.jobs(0);
  if (info.state() != JobInfo::STATE_RUNNING && info.state() != JobInfo::STATE_SUCCEEDED) {
    return absl::DataLossError(absl::StrCat(JobName(info),
                                            job.canceled() ? " was canceled" : " has failed",
                                            info.error().empty() ? "" : ": ", info.error()));
  }
  response.set_progress(info.progress());
  absl::StatusOr<Table> table = context.catalog.Describe(info.table());
  if (HasEnded(info) || (table.ok() && !table->restore().empty())) {
    ASSIGN_OR_RETURN(*response.mutable_table(), std::move(table));
    return response;
  }
  // Either the table is between two attempts, or the job has ended since its record was read.
  if (!absl::IsNotFound(table.status())) RETURN_IF_ERROR(table.status());
  response.mutable_table()->set_name(info.table());
  *response.mutable_table()->mutable_schema() = job.load().create().schema();
  response.mutable_table()->set_settings(job.load().create().settings());
  return response;
}

// Completes the transfer, and returns the point that its temporary table is restored to.
absl::StatusOr<RestorePoint> PlanExport(const JobContext& context, Transfer& transfer) {
  const std::string name = transfer.table().name();
  const absl::StatusOr<RestorePoint> found = PointOfTable(context, name, transfer.time_us());
  if (absl::IsFailedPrecondition(found.status()))
    RETURN_IF_ERROR(context.catalog.Describe(name).status());
  ASSIGN_OR_RETURN(const RestorePoint end, found);
  *transfer.mutable_table() = end.backup.table();
  transfer.set_time_us(end.time_us);
  RETURN_IF_ERROR(FullExportFiles(context.router, 0, transfer).status());
  if (transfer.from_us() == 0) return end;
  if (end.time_us == 0) return absl::UnavailableError("the newest changes are not copied yet");
  const auto refuse = [](const std::string& message) {
    return model::WithCause(model::ErrorCause::kRestoreTime, absl::InvalidArgumentError(message));
  };
  if (transfer.from_us() <= 1 || transfer.from_us() > end.time_us)
    return refuse("ExportFromTime must be before ExportToTime and the latest restorable time");
  ASSIGN_OR_RETURN(const RestorePoint begin, PointOfTable(context, name, transfer.from_us() - 1));
  if (begin.backup.table().id() == end.backup.table().id() &&
      begin.backup.latest_us() >= end.time_us)
    return begin;
  return refuse(absl::StrCat("The history of the table was scanned again at ",
                             TimeText(end.backup.time_us() + 1),
                             ". Export the changes before and after that time separately"));
}

// Returns true if the keys of this cluster open every secret of the backup.
bool OpensSecrets(const BackupCall& call, const v1::Manifest& manifest) {
  access::v1::RecordSet records;
  return !records.ParseFromString(manifest.access()) ||
         std::ranges::all_of(records.records(), [&call](const access::v1::Record& record) {
           return record.sealed_secret().empty() || call.opens_secret(record);
         });
}

}  // namespace

CallResult RestoreTable(const BackupCall& call) {
  const JobContext& context = call.context;
  const BackupRequest& request = call.request;
  if (const JobPtr earlier = EarlierJobOf(call, JobInfo::KIND_RESTORE))
    return ResponseOfRestore(context, earlier->job);
  if (request.table().empty()) return absl::InvalidArgumentError("A restore needs a source table");
  RETURN_IF_ERROR(model::ValidateName(request.target_table(), "TableName"));
  ASSIGN_OR_RETURN(const RestorePoint point,
                   request.backup().empty()
                       ? PointOfTable(context, request.table(), request.time_us())
                       : PointOfBackup(call));
  ASSIGN_OR_RETURN(v1::Job job, NewJobFor(call, JobInfo::KIND_RESTORE, request.target_table()));
  RETURN_IF_ERROR(
      PlanRestore(request, point.backup.table(), point.backup.id(), point.time_us, job));
  BackupResponse response = ResponseWith(context, job);
  ASSIGN_OR_RETURN(const ChangeResult started,
                   context.job_store.Commit(StartOfLoad(std::move(job))));
  *response.mutable_table() = started.table;
  return response;
}

CallResult DescribeRestore(const BackupCall& call) {
  const JobContext& context = call.context;
  JobPtr newest = EarlierJobOf(call, JobInfo::KIND_RESTORE);
  if (newest != nullptr && newest->job.info().table() == call.request.target_table())
    return ResponseOfRestore(context, newest->job);
  newest = nullptr;
  for (const JobPtr& each : context.job_store.Jobs()) {
    const JobInfo& info = each->job.info();
    if (info.kind() == JobInfo::KIND_RESTORE && info.table() == call.request.target_table() &&
        (newest == nullptr || newest->revision < each->revision)) {
      newest = each;
    }
  }
  if (newest != nullptr) return ResponseOfRestore(context, newest->job);
  BackupResponse response;
  ASSIGN_OR_RETURN(*response.mutable_table(),
                   context.catalog.Describe(call.request.target_table()));
  response.set_progress(response.table().restore().empty() ? 1 : 0);
  return response;
}

CallResult RestoreCluster(const BackupCall& call) {
  const JobContext& context = call.context;
  if (const JobPtr earlier = EarlierJobOf(call, JobInfo::KIND_CLUSTER_RESTORE))
    return ResponseWith(context, earlier->job);
  ASSIGN_OR_RETURN(const v1::Manifest manifest, FindRequested(call));
  if (!manifest.backup().whole_cluster())
    return absl::InvalidArgumentError("This is the backup of one table; restore it without --all");
  RETURN_IF_ERROR(CheckAvailable(manifest.backup()));
  for (const v1::Manifest::Member& member : manifest.members()) {
    const absl::StatusOr<v1::Manifest> part = context.backups.Find(member.backup());
    RETURN_IF_ERROR(Annotate(part.ok() ? CheckAvailable(part->backup()) : part.status(),
                             "table " + member.table()));
  }
  ASSIGN_OR_RETURN(const ClusterView view,
                   context.catalog.View({.all_tables = true, .access = true}));
  RETURN_IF_ERROR(CheckRoomFor(context, manifest, view));
  ASSIGN_OR_RETURN(v1::Job job, NewJobFor(call, JobInfo::KIND_CLUSTER_RESTORE, ""));
  job.mutable_info()->set_backup(manifest.backup().id());
  job.mutable_load()->set_drops_credentials(!OpensSecrets(call, manifest));
  if (job.load().drops_credentials() && !call.request.force()) {
    return absl::FailedPreconditionError(
        "The backup's access keys and MFA devices are encrypted under the access.keys of the "
        "cluster "
        "that wrote it, which this cluster lacks. Start the coordinators with the old secrets "
        "folder, "
        "or add --force to restore the users without those credentials");
  }
  RETURN_IF_ERROR(context.job_store.Commit({.jobs = {{job}}}).status());
  return ResponseWith(context, job);
}

CallResult RestoreRedisDatabase(const BackupCall& call) {
  const JobContext& context = call.context;
  const BackupRequest& request = call.request;
  if (const JobPtr earlier = EarlierJobOf(call, JobInfo::KIND_RESTORE))
    return ResponseWith(context, earlier->job);
  ASSIGN_OR_RETURN(const ClusterView view, context.catalog.View());
  if (request.target_database() >= kRedisDatabases)
    return absl::InvalidArgumentError("Redis databases have the numbers 0 to 15");
  ASSIGN_OR_RETURN(const v1::Manifest whole, FindRequested(call));
  const auto member = std::ranges::find(whole.members(), RedisTableName(request.source_database()),
                                        &v1::Manifest::Member::table);
  if (member == whole.members().end()) {
    return absl::NotFoundError(absl::StrCat("Backup ", request.backup(), " has no Redis database ",
                                            request.source_database()));
  }
  ASSIGN_OR_RETURN(const v1::Manifest source, context.backups.Find(member->backup()));
  RETURN_IF_ERROR(CheckAvailable(source.backup()));
  ASSIGN_OR_RETURN(v1::Job job, NewJobFor(call, JobInfo::KIND_RESTORE,
                                          RedisTableName(request.target_database())));
  RETURN_IF_ERROR(PlanExactRestore(source.backup(), job));
  job.mutable_info()->set_parent(request.backup());  // this keeps the cluster backup
  ASSIGN_OR_RETURN(JobStoreChange start,
                   StartOfFill(context, job, source.backup().table().schema()));
  RETURN_IF_ERROR(context.job_store.Commit(std::move(start)).status());
  return ResponseWith(context, job);
}

CallResult StartTransfer(const BackupCall& call) {
  const JobContext& context = call.context;
  Transfer transfer = call.request.transfer();
  const JobInfo::Kind kind = transfer.imports() ? JobInfo::KIND_IMPORT : JobInfo::KIND_EXPORT;
  BackupResponse response;
  if (const JobPtr earlier = EarlierJobOf(call, kind)) {
    ASSIGN_OR_RETURN(*response.add_transfers(),
                     DescribeTransfer(context, earlier->job.info().id(), transfer.imports()));
    return response;
  }
  ASSIGN_OR_RETURN(const std::optional<Transfer> same, CheckTransfer(context, transfer));
  if (same.has_value()) {
    *response.add_transfers() = *same;
    return response;
  }
  RETURN_IF_ERROR(model::ValidateName(transfer.table().name(), "TableName"));
  RestorePoint point;
  if (!transfer.imports()) {
    ASSIGN_OR_RETURN(point, PlanExport(context, transfer));
  }
  ASSIGN_OR_RETURN(v1::Job job, NewJobFor(call, kind, transfer.table().name()));
  transfer.set_id(job.info().id());
  transfer.set_state(Transfer::STATE_RUNNING);
  transfer.set_start_us(job.info().created_us());
  transfer.set_formation(context.formation);
  *job.mutable_transfer() = *response.add_transfers() = transfer;
  PlanTransfer(point.backup.id(), job);
  RETURN_IF_ERROR(context.files.WriteTransfer(transfer));
  const absl::Status started = context.job_store.Commit(StartOfLoad(std::move(job))).status();
  if (absl::IsAlreadyExists(started) || absl::IsInvalidArgument(started))
    context.files.RemoveTransfer(transfer.id()).IgnoreError();
  RETURN_IF_ERROR(started);
  return response;
}

CallResult DescribeTransferCall(const BackupCall& call) {
  const Transfer& wanted = call.request.transfer();
  BackupResponse response;
  ASSIGN_OR_RETURN(*response.add_transfers(),
                   DescribeTransfer(call.context, wanted.id(), wanted.imports()));
  return response;
}

CallResult ListTransfersCall(const BackupCall& call) {
  ASSIGN_OR_RETURN(const std::vector<Transfer> all,
                   ListTransfers(call.context, call.request.transfer().imports()));
  BackupResponse response;
  response.mutable_transfers()->Add(all.begin(), all.end());
  return response;
}

}  // namespace ringleader::backup
