#include "jobs/adoption.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "common/base/logging.h"
#include "common/base/status.h"
#include "jobs/backup/archives.h"
#include "jobs/backup/backup_catalog.h"
#include "jobs/backup/backup_job.h"
#include "jobs/backup/history_job.h"
#include "jobs/transfer/load_plan.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::Backup;
using coordinator::v1::Table;

// Makes the jobs of this cluster's backups that are still being recorded.
absl::Status AdoptCaptures(const JobContext& context, std::map<uint64_t, v1::Job>& histories,
                           JobStoreChange& change) {
  ASSIGN_OR_RETURN(const std::vector<std::string> ids, context.files.ListIds());
  for (const std::string& id : ids) {
    v1::CapturePosition position;
    position.set_backup(id);
    const absl::StatusOr<v1::Manifest> manifest =
        context.files.ReadManifest(id, *position.mutable_manifest());
    if (absl::IsNotFound(manifest.status()) || absl::IsDataLoss(manifest.status())) continue;
    RETURN_IF_ERROR(manifest.status());
    const Backup& backup = manifest->backup();
    if (manifest->formation() != context.formation || !backup.recording()) continue;
    if (backup.state() == Backup::STATE_AVAILABLE) position.set_latest_us(backup.latest_us());
    const Table& table = backup.table();
    if (backup.continuous()) {
      const v1::Job fresh =
          NewHistoryJob(table, backup.retention_days(), backup.time_us(), table.id());
      v1::Job& history = histories.try_emplace(table.id(), fresh).first->second;
      history.mutable_info()->set_backup(id);
      history.mutable_info()->set_progress_us(backup.latest_us());
      *history.add_captures() = std::move(position);
      if (history.captures_size() > 2) history.mutable_captures()->DeleteSubrange(0, 1);
    } else if (context.job_store.Find(id) == nullptr) {
      v1::Job job = NewBackupJob(table, backup.name(), backup.time_us(), 0);
      job.mutable_info()->set_id(id);
      job.mutable_info()->set_backup(id);
      *job.add_captures() = std::move(position);
      change.jobs.push_back({std::move(job)});
    }
  }
  return absl::OkStatus();
}

absl::Status AdoptLoad(const JobContext& context, const Table& table, JobStoreChange& change) {
  absl::StatusOr<v1::Job> job = JobOfTable(table);
  if (!job.ok() || context.job_store.Find(job->info().id()) != nullptr) return absl::OkStatus();
  if (job->info().kind() != JobInfo::KIND_RESTORE) {
    absl::StatusOr<coordinator::v1::Transfer> transfer =
        context.files.ReadTransfer(job->info().id());
    if (absl::IsNotFound(transfer.status()) || absl::IsDataLoss(transfer.status())) {
      job->mutable_info()->set_state(JobInfo::STATE_STOPPING);
      job->mutable_info()->set_error("its record in the backup location is missing or damaged");
    } else {
      ASSIGN_OR_RETURN(*job->mutable_transfer(), std::move(transfer));
      job->mutable_info()->set_table(job->transfer().table().name());
      coordinator::v1::Transfer& counts = *job->mutable_transfer();
      counts.set_state(coordinator::v1::Transfer::STATE_RUNNING);
      counts.clear_items();
      counts.clear_errors();
      counts.clear_bytes();
      counts.clear_failure();
    }
  }
  change.jobs.push_back({*std::move(job)});
  return absl::OkStatus();
}

// A replica that loads from other regions has no job.
bool IsRestoring(const Table& table) {
  return !table.restore().empty() && !table.schema().has_replication();
}

// Snapshots need no location, so they may have enabled an archive before there is any upkeep.
bool IsCaptured(const JobContext& context, const Table& table) {
  return HasArchive(table) && nullptr == context.job_store.FindIf([&table](const v1::Job& job) {
    return IsSnapshotOf(job.info(), table.name());
  });
}

}  // namespace

bool ImpliesJobs(const JobContext& context, const ClusterView& view) {
  return std::ranges::any_of(view.tables, [&context](const Table& table) {
    return IsCaptured(context, table) || IsRestoring(table);
  });
}

absl::StatusOr<JobStoreChange> AdoptJobs(const JobContext& context, const ClusterView& view) {
  JobStoreChange change;
  std::map<uint64_t, v1::Job> histories;
  if (view.has_had_tables) RETURN_IF_ERROR(AdoptCaptures(context, histories, change));
  for (const Table& table : view.tables) {
    if (IsRestoring(table)) RETURN_IF_ERROR(AdoptLoad(context, table, change));
    if (table.state() != coordinator::v1::TABLE_STATE_ACTIVE || !IsCaptured(context, table) ||
        table.backing_up() || histories.contains(table.id())) {
      continue;
    }
    v1::Job& history = histories[table.id()] =
        NewHistoryJob(table, kRetentionDaysMax, view.now_us, table.id());
    history.mutable_history()->set_gap("the backup location has no readable manifest for it");
    history.mutable_history()->set_gap_us(view.now_us);
    LogError("the history of table ", table.name(), " has a gap: ", history.history().gap());
  }
  for (auto& [table, history] : histories) change.jobs.push_back({std::move(history)});
  return change;
}

}  // namespace ringleader::backup
