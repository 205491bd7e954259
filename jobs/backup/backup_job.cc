#include "jobs/backup/backup_job.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "jobs/backup/archives.h"
#include "jobs/backup/backup_catalog.h"
#include "jobs/backup/cluster_records.h"
#include "model/backup_arn.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::Backup;
using coordinator::v1::Table;

// A cluster backup has the position of its own manifest first, and then that of the current member.
v1::CapturePosition& CurrentPosition(v1::Job& job) {
  if (job.captures_size() < (job.info().table().empty() ? 2 : 1)) job.add_captures();
  return *job.mutable_captures()->rbegin();
}

// A repeated beginning must choose the same ids, and the tables' ids differ in their low bits.
std::string MemberId(const JobInfo& job, const Table& table) {
  const uint32_t base = crc32c::Value(job.id());
  const std::string id = BackupId(job.created_us(), base + table.id());
  return id != job.id() ? id : BackupId(job.created_us(), base);
}

}  // namespace

v1::Job NewBackupJob(const Table& table, const std::string& name, int64_t now_us, uint64_t random) {
  v1::Job job = NewJob(JobInfo::KIND_BACKUP, table.name(), now_us, random);
  job.mutable_info()->set_backup(job.info().id());
  job.set_table_id(table.id());
  job.set_name(name);
  return job;
}

absl::StatusOr<std::vector<Table>> BackupJob::HoldTables() {
  ASSIGN_OR_RETURN(ClusterView view,
                   context_.catalog.View({.table = info().table(), .all_tables = is_of_cluster()}));
  std::erase_if(view.tables, [this](const Table& table) {
    return table.state() != coordinator::v1::TABLE_STATE_ACTIVE ||
           (!is_of_cluster() && table.id() != record().table_id());
  });
  if (view.tables.empty() && !is_of_cluster()) return absl::DataLossError("the table was deleted");
  for (Table& table : view.tables) {
    if (IsHeld(table, /*pins=*/true)) continue;
    ASSIGN_OR_RETURN(table, HoldTable(context_, table, /*pins=*/true));
    context_.monitor.Advanced(info().id());
  }
  for (Table& table : view.tables) {
    ASSIGN_OR_RETURN(table, context_.catalog.AwaitApplied(table));
  }
  return std::move(view.tables);
}

absl::StatusOr<v1::Manifest> BackupJob::DescribeCluster(std::vector<v1::Manifest>& members) {
  ASSIGN_OR_RETURN(const ClusterView view,
                   context_.catalog.View({.records = true, .access = true}));
  v1::Manifest cluster;
  ASSIGN_OR_RETURN(const BackupKeys keys, context_.files.Keys());
  RETURN_IF_ERROR(BackUpRecords(view, keys.master.has_value(), cluster));
  if (!view.access.records().empty()) {
    if (!keys.master.has_value()) {
      return absl::DataLossError(
          "users and policies are only backed up encrypted; start the coordinators with "
          "--master-keys");
    }
    cluster.set_access(view.access.SerializeAsString());
  }
  cluster.set_formation(context_.formation);
  Backup& backup = *cluster.mutable_backup();
  backup.set_whole_cluster(true);
  backup.set_recording(true);
  backup.mutable_table()->set_name(model::kWholeClusterName);
  backup.set_time_us(members.empty() ? view.now_us : members[0].backup().time_us());
  for (v1::Manifest& manifest : members) {
    const Table& table = manifest.backup().table();
    manifest.mutable_backup()->set_id(MemberId(info(), table));
    manifest.mutable_backup()->set_name(record().name());
    manifest.mutable_backup()->set_part_of(info().id());
    v1::Manifest::Member& member = *cluster.add_members();
    member.set_backup(manifest.backup().id());
    member.set_table(table.name());
    const JobPtr history = context_.job_store.FindHistory(table.id());
    if (history != nullptr && history->job.info().state() == JobInfo::STATE_RUNNING)
      member.set_history_days(history->job.history().retention_days());
  }
  return cluster;
}

// The cluster's manifest is written first, so that the clean-up finds the members.
absl::Status BackupJob::Begin() {
  ASSIGN_OR_RETURN(const std::vector<Table> tables, HoldTables());
  ASSIGN_OR_RETURN(std::vector<v1::Manifest> manifests, BeginCaptures(context_, tables));
  v1::Manifest own;
  if (is_of_cluster()) {
    ASSIGN_OR_RETURN(own, DescribeCluster(manifests));
  } else {
    own = std::move(manifests.back());
    manifests.clear();
  }
  own.mutable_backup()->set_id(info().id());
  own.mutable_backup()->set_name(record().name());
  own.mutable_backup()->set_schedule(info().parent());
  own.mutable_backup()->set_keep_s(record().keep_s());
  v1::Job next = record();
  v1::CapturePosition& position = *next.add_captures();
  position.set_backup(info().id());
  ASSIGN_OR_RETURN(*position.mutable_manifest(), context_.files.WriteManifest(own, ""));
  for (v1::Manifest& member : manifests) {
    RETURN_IF_ERROR(context_.files.WriteManifest(member, "").status());
    context_.monitor.Advanced(info().id());
  }
  return Commit(std::move(next));
}

absl::Status BackupJob::Open() {
  const v1::CapturePosition& own = record().captures(0);
  if (!is_of_cluster()) {
    ASSIGN_OR_RETURN(capture_, Capture::Open(context_, own.backup(), own.manifest()));
    return absl::OkStatus();
  }
  if (!cluster_.has_value()) {
    absl::StatusOr<v1::Manifest> read = context_.backups.ReadStored(info().id());
    if (absl::IsNotFound(read.status())) return absl::DataLossError("its manifest is missing");
    ASSIGN_OR_RETURN(cluster_, std::move(read));
  }
  const auto index = static_cast<int>(record().finished_members());
  if (index == cluster_->members_size()) return absl::OkStatus();
  const std::string name = record().captures_size() > 1 ? record().captures(1).manifest() : "";
  ASSIGN_OR_RETURN(capture_, Capture::Open(context_, cluster_->members(index).backup(), name));
  if (capture_->backup().time_us() == cluster_->backup().time_us()) return absl::OkStatus();
  capture_ = nullptr;
  return absl::DataLossError("the manifest of one table is missing");
}

// The table is released with the commit, so it can be deleted as soon as the backup is available.
absl::Status BackupJob::Checkpoint(bool is_complete) {
  v1::Job next = record();
  ASSIGN_OR_RETURN(const v1::CapturePosition position, capture_->Store());
  CurrentPosition(next) = position;
  JobStoreChange change;
  if (is_complete) {
    const Table& captured = capture_->backup().table();
    const absl::StatusOr<Table> table = context_.catalog.Describe(captured.name(), captured.id());
    if (!absl::IsNotFound(table.status())) RETURN_IF_ERROR(table.status());
    if (table.ok()) AddRelease(context_, *table, info().id(), change);
    change.backups[position.backup()] = IntactBackup(capture_->backup());
    next.mutable_captures()->RemoveLast();
    next.set_finished_members(next.finished_members() + 1);
  }
  RETURN_IF_ERROR(is_complete && !is_of_cluster() ? Succeed(std::move(next), std::move(change))
                                                  : Commit(std::move(next), std::move(change)));
  capture_->Committed(position);
  if (is_complete) capture_ = nullptr;
  is_captured_ = false;
  return absl::OkStatus();
}

absl::Status BackupJob::FinishCluster() {
  v1::Manifest cluster = *cluster_;
  Backup& backup = *cluster.mutable_backup();
  for (const v1::Manifest::Member& member : cluster.members()) {
    absl::StatusOr<v1::Manifest> read = context_.backups.ReadStored(member.backup());
    if (absl::IsNotFound(read.status())) return absl::DataLossError(read.status().message());
    RETURN_IF_ERROR(read.status());
    backup.set_items(backup.items() + read->backup().items());
    backup.set_bytes(backup.bytes() + read->backup().bytes());
    for (const uint32_t key : read->backup().keys()) {
      if (!absl::c_linear_search(backup.keys(), key)) backup.add_keys(key);
    }
  }
  backup.set_state(Backup::STATE_AVAILABLE);
  backup.set_recording(false);
  backup.set_progress(1);
  backup.set_latest_us(backup.time_us());
  const std::string previous = record().captures(0).manifest();
  ASSIGN_OR_RETURN(const std::string name, context_.files.WriteManifest(cluster, previous));
  RETURN_IF_ERROR(Succeed(record(), {.backups = {{info().id(), IntactBackup(backup)}}}));
  context_.files.DropManifest(info().id(), previous, name);
  return absl::OkStatus();
}

// A backup that waited for space would keep its files on the full disk, and its table from being
// deleted.
absl::StatusOr<Duration> BackupJob::Step() {
  const absl::StatusOr<Duration> rest = Advance();
  return IsLocationFull(rest.status()) ? absl::DataLossError(rest.status().message()) : rest;
}

absl::StatusOr<Duration> BackupJob::Advance() {
  if (record().captures().empty()) {
    RETURN_IF_ERROR(Begin());
    return Duration(0);
  }
  if (capture_ == nullptr) RETURN_IF_ERROR(Open());
  if (capture_ == nullptr) {
    RETURN_IF_ERROR(FinishCluster());
    return Duration(0);
  }
  is_captured_ |= capture_->backup().state() == Backup::STATE_AVAILABLE;
  if (!is_captured_) {
    ASSIGN_OR_RETURN(is_captured_, capture_->Step());
  }
  context_.monitor.SetProgress(info().id(),
                               (record().finished_members() + capture_->backup().progress()) /
                                   (is_of_cluster() ? cluster_->members_size() : 1));
  if (is_captured_ || capture_->is_checkpoint_due()) RETURN_IF_ERROR(Checkpoint(is_captured_));
  return Duration(0);
}

// The tables come first, so that a location that is down does not keep them from being deleted.
absl::Status BackupJob::CleanUp(JobStoreChange& /*last*/) {
  RETURN_IF_ERROR(ReleaseTables(context_));
  return context_.backups.Delete(info().id());
}

}  // namespace ringleader::backup
