#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "jobs/backup/backup_catalog.h"
#include "jobs/backup/backup_job.h"
#include "jobs/backup/restorable_times.h"
#include "jobs/backup/restore_points.h"
#include "jobs/backup/upkeep_job.h"
#include "jobs/calls/calls.h"
#include "model/backup_arn.h"
#include "model/large_items.h"
#include "model/table_schema.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::Backup;

// A call returns before its caller gives up, however slow the location is.
constexpr Duration kVerifyCallMax = std::chrono::milliseconds(500);
// In VerifyBackup, the files of part n of a cluster backup are numbered from n times this.
constexpr uint32_t kFilesPerPart = 1 << 20;

// Adds what only the job that writes the backup knows.
Backup WithWriter(const JobContext& context, Backup backup) {
  const JobPtr writer = context.backups.WriterOf(backup.id());
  if (writer == nullptr) return Published(std::move(backup));
  const JobInfo job = context.monitor.Describe(writer->job);
  if (backup.state() == Backup::STATE_CREATING) backup.set_progress(job.progress());
  if (backup.failure().empty()) backup.set_failure(job.alarm());
  return Published(std::move(backup));
}

// A backup has no manifest before its job has begun, and none after the job has failed.
CallResult DescribeOne(const BackupCall& call) {
  BackupResponse response;
  const JobPtr stored = call.context.job_store.Find(call.request.backup());
  const JobInfo job = stored == nullptr ? JobInfo() : stored->job.info();
  const std::string table = job.table().empty() ? model::kWholeClusterName : job.table();
  const bool has_no_manifest =
      stored != nullptr && job.kind() == JobInfo::KIND_BACKUP && table == call.request.table() &&
      !stored->job.canceled() && job.state() != JobInfo::STATE_SUCCEEDED &&
      (job.state() != JobInfo::STATE_RUNNING || stored->job.captures().empty());
  if (!has_no_manifest) {
    ASSIGN_OR_RETURN(const v1::Manifest manifest, FindRequested(call));
    *response.add_backups() = WithWriter(call.context, manifest.backup());
    return response;
  }
  Backup& backup = *response.add_backups();
  backup.set_id(job.id());
  backup.set_name(stored->job.name());
  backup.set_formation(call.context.formation);
  backup.set_time_us(job.created_us());
  backup.mutable_table()->set_name(table);
  backup.set_state(job.state() == JobInfo::STATE_RUNNING ? Backup::STATE_CREATING
                                                         : Backup::STATE_FAILED);
  backup.set_failure(job.error());
  return response;
}

// A history would notice the deletion of its table only at its next pass, and seem to go on.
absl::Status EndOrphanedHistories(const JobContext& context) {
  ASSIGN_OR_RETURN(const ClusterView view, context.catalog.View({.all_tables = true}));
  std::set<uint64_t> tables;
  for (const coordinator::v1::Table& table : view.tables) tables.insert(table.id());
  for (const JobPtr& each : context.job_store.Jobs()) {
    const JobInfo& info = each->job.info();
    if (info.kind() != JobInfo::KIND_HISTORY || info.state() != JobInfo::STATE_RUNNING ||
        tables.contains(each->job.table_id())) {
      continue;
    }
    ASSIGN_OR_RETURN(const bool is_current, CatchUp(context, info.id()));
    if (!is_current) break;  // the others would be as slow
  }
  return absl::OkStatus();
}

// The answer waits until the backup's moment is fixed, so that it holds no later write.
CallResult StartBackup(const BackupCall& call, const std::string& table) {
  const JobContext& context = call.context;
  RETURN_IF_ERROR(model::ValidateName(call.request.name(), "BackupName"));
  std::string id;
  if (const JobPtr earlier = EarlierJobOf(call, JobInfo::KIND_BACKUP)) {
    id = earlier->job.info().id();
  } else {
    ASSIGN_OR_RETURN(const coordinator::v1::Table source,
                     table.empty() ? coordinator::v1::Table() : context.catalog.Describe(table));
    if (!table.empty() && source.state() != coordinator::v1::TABLE_STATE_ACTIVE)
      return absl::FailedPreconditionError(
          absl::StrCat("Table ", table, " is being created or deleted"));
    RETURN_IF_ERROR(context.location.CheckWritable());
    ASSIGN_OR_RETURN(const ClusterView view, context.catalog.View());
    v1::Job job = NewBackupJob(source, call.request.name(), view.now_us, call.random);
    job.set_request_id(call.request.request_id());
    id = job.info().id();
    RETURN_IF_ERROR(context.job_store.Commit({.jobs = {{std::move(job)}}}).status());
  }
  RETURN_IF_ERROR(
      AwaitJob(context, id, [](const v1::Job& job) { return !job.captures().empty(); }).status());
  BackupRequest begun;
  begun.set_table(table.empty() ? model::kWholeClusterName : table);
  begun.set_backup(id);
  return DescribeOne({context, begun, call.random, call.opens_secret});
}

absl::Status CheckDeletable(const BackupCall& call, const Backup& backup) {
  const JobContext& context = call.context;
  if (backup.formation() != context.formation && (backup.continuous() || backup.recording()) &&
      !call.request.force()) {
    return absl::FailedPreconditionError(
        absl::StrCat("This backup belongs to cluster ", backup.formation(),
                     ", which may still need it. To delete it all the same, use `ringctl backup "
                     "delete --force`"));
  }
  if (backup.continuous() && context.backups.WriterOf(backup.id()) != nullptr) {
    return absl::FailedPreconditionError(
        "This backup belongs to point-in-time recovery; disable that instead");
  }
  if (!backup.part_of().empty() &&
      !absl::IsNotFound(context.backups.ReadStored(backup.part_of()).status())) {
    return absl::FailedPreconditionError(absl::StrCat(
        "This backup is a part of the cluster backup ", backup.part_of(), "; delete that instead"));
  }
  if (ReaderOf(context.job_store, backup) != nullptr)
    return absl::FailedPreconditionError("The backup is being restored");
  return absl::OkStatus();
}

// Returns the number of the next file, or the number of files at the end.
absl::StatusOr<int> VerifyFiles(const JobContext& context, const v1::Manifest& manifest,
                                int first) {
  const Instant began = context.clock.Now();
  for (int next = first; next < manifest.files_size(); ++next) {
    if (next > first && WaiterElapsed(began, context.clock.Now()) > kVerifyCallMax) return next;
    const absl::Status read = context.files.ReadData(manifest, manifest.files(next)).status();
    if (absl::IsDataLoss(read))
      RETURN_IF_ERROR(
          context.backups.ReportBadFile(manifest, manifest.files(next), read.message()));
    RETURN_IF_ERROR(read);
  }
  const std::string& id = manifest.backup().id();
  if (manifest.formation() == context.formation) {
    RETURN_IF_ERROR(context.backups.SetCondition(id, IntactBackup(manifest.backup())));
  } else if (context.job_store.FindBackup(id).has_value()) {
    RETURN_IF_ERROR(context.job_store.Commit({.backups = {{id, std::nullopt}}}).status());
  }
  return manifest.files_size();
}

}  // namespace

CallResult CreateBackup(const BackupCall& call) {
  RETURN_IF_ERROR(model::ValidateName(call.request.table(), "TableName"));
  return StartBackup(call, call.request.table());
}

CallResult BackUpCluster(const BackupCall& call) { return StartBackup(call, ""); }

CallResult DescribeBackup(const BackupCall& call) { return DescribeOne(call); }

CallResult ListBackups(const BackupCall& call) {
  RETURN_IF_ERROR(EndOrphanedHistories(call.context));
  ASSIGN_OR_RETURN(std::vector<Backup> backups, call.context.backups.List());
  BackupResponse response;
  for (Backup& backup : backups) {
    const std::string& table = backup.table().name();
    if (!model::IsReservedTable(table) &&
        (call.request.table().empty() || table == call.request.table()))
      *response.add_backups() = WithWriter(call.context, std::move(backup));
  }
  return response;
}

CallResult DeleteBackup(const BackupCall& call) {
  const JobContext& context = call.context;
  const std::string& id = call.request.backup();
  CallResult described = DescribeOne(call);
  // Without a manifest, only this cluster's own record can say which table the backup belongs to.
  const std::optional<v1::KnownBackup> known = context.job_store.FindBackup(id);
  if (absl::IsDataLoss(described.status()) && known.has_value() &&
      known->table() == call.request.table()) {
    described = BackupResponse();
    Backup& backup = *described->add_backups();
    backup.set_id(id);
    backup.set_formation(context.formation);
    backup.mutable_table()->set_name(known->table());
  }
  RETURN_IF_ERROR(described.status());
  RETURN_IF_ERROR(CheckDeletable(call, described->backups(0)));
  const JobPtr job = context.job_store.Find(id);
  if (job != nullptr && job->job.info().kind() == JobInfo::KIND_BACKUP &&
      !HasEnded(job->job.info())) {
    RETURN_IF_ERROR(CancelJob(context.job_store, id));
    RETURN_IF_ERROR(AwaitJob(context, id, [](const v1::Job&) { return false; }).status());
  }
  RETURN_IF_ERROR(context.backups.Delete(id));
  return described;
}

// It reads the stored manifest, so that it also finds a repaired backup intact.
CallResult VerifyBackup(const BackupCall& call) {
  const JobContext& context = call.context;
  RETURN_IF_ERROR(FindRequested(call).status());
  ASSIGN_OR_RETURN(const v1::Manifest whole, context.backups.ReadStored(call.request.backup()));
  if (whole.backup().state() != Backup::STATE_AVAILABLE)
    return absl::FailedPreconditionError("The backup is not complete");
  // The backup itself comes first, and then each of its parts.
  const int part =
      whole.members().empty() ? 0 : static_cast<int>(call.request.first_file() / kFilesPerPart);
  if (part > whole.members_size()) return absl::InvalidArgumentError("The backup has no such file");
  ASSIGN_OR_RETURN(
      const v1::Manifest manifest,
      part == 0 ? whole : context.backups.ReadStored(whole.members(part - 1).backup()));
  const auto first = static_cast<int>(call.request.first_file() % kFilesPerPart);
  ASSIGN_OR_RETURN(const int next, VerifyFiles(context, manifest, first));
  BackupResponse response;
  if (next < manifest.files_size()) {
    response.set_next_file(part * kFilesPerPart + next);
    response.set_progress((part + static_cast<double>(next) / manifest.files_size()) /
                          (whole.members_size() + 1));
  } else if (part < whole.members_size()) {
    response.set_next_file((part + 1) * kFilesPerPart);
    response.set_progress((part + 1.0) / (whole.members_size() + 1));
  }
  return response;
}

// The histories then find their manifests missing, and start new scans.
CallResult AcceptBackupLocation(const BackupCall& call) {
  const JobContext& context = call.context;
  RETURN_IF_ERROR(context.location.Accept());
  ASSIGN_OR_RETURN(const std::vector<std::string> present, context.files.ListIds());
  JobStoreChange change;
  for (const auto& [id, known] : context.job_store.Backups()) {
    if (!std::ranges::binary_search(present, id)) change.backups[id] = std::nullopt;
  }
  RETURN_IF_ERROR(context.job_store.Commit(std::move(change)).status());
  return BackupResponse();
}

}  // namespace ringleader::backup
