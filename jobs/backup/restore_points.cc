#include "jobs/backup/restore_points.h"

#include <algorithm>
#include <map>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "jobs/backup/backup_catalog.h"
#include "jobs/backup/restorable_times.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::Backup;

constexpr Duration kCatchUpPause = std::chrono::milliseconds(20);
constexpr int kCatchUpPollsMax = 100;

// Returns the backups of the table that the name means at `time_us`.
absl::StatusOr<std::vector<Backup>> HistoryOf(const JobContext& context, const std::string& table,
                                              uint64_t table_id, int64_t time_us) {
  const absl::StatusOr<coordinator::v1::Table> current = context.catalog.Describe(table);
  if (!absl::IsNotFound(current.status())) RETURN_IF_ERROR(current.status());
  const bool exists = current.ok() && current->restore().empty();
  if (table_id == 0 && exists && (time_us == 0 || time_us / 1000 >= current->created_ms()))
    table_id = current->id();
  ASSIGN_OR_RETURN(const std::vector<Backup> backups, context.backups.ListContinuous(table));
  std::map<uint64_t, std::vector<Backup>> by_cluster;
  for (const Backup& backup : backups) {
    // The scan of a backup that has never been available shows no progress of 1.
    if (backup.progress() == 1 && (table_id == 0 || backup.table().id() == table_id))
      by_cluster[backup.formation()].push_back(backup);
  }
  if (exists || table_id != 0 || by_cluster.empty() || by_cluster.contains(context.formation))
    return by_cluster[context.formation];
  if (by_cluster.size() == 1) return by_cluster.begin()->second;
  return absl::FailedPreconditionError(
      absl::StrCat("Several other clusters have recorded a table '", table,
                   "'; restore one of them by the ARN that `ringctl backup list` shows"));
}

}  // namespace

absl::StatusOr<bool> CatchUp(const JobContext& context, const std::string& job) {
  if (MUTANT("latest-is-stored")) return true;
  const uint64_t ticket = context.monitor.RequestPass(job);
  context.job_store.Wake();
  for (int poll = 0; poll < kCatchUpPollsMax; ++poll) {
    const JobPtr history = context.job_store.Find(job);
    if (history == nullptr || HasEnded(history->job.info()) ||
        context.monitor.IsServed(job, ticket))
      return true;
    RETURN_IF_ERROR(context.waits.Pause(kCatchUpPause));
  }
  return false;
}

JobPtr RunningHistoryOf(const JobContext& context, const std::string& table) {
  JobPtr newest;
  for (const JobPtr& each : context.job_store.Jobs()) {
    const JobInfo& info = each->job.info();
    if (info.kind() == JobInfo::KIND_HISTORY && info.state() == JobInfo::STATE_RUNNING &&
        info.table() == table &&
        (newest == nullptr || newest->job.table_id() < each->job.table_id())) {
      newest = each;
    }
  }
  return newest;
}

absl::StatusOr<RestorePoint> FindRestorePoint(const JobContext& context, const std::string& table,
                                              uint64_t table_id, int64_t time_us) {
  ASSIGN_OR_RETURN(std::vector<Backup> backups, HistoryOf(context, table, table_id, time_us));
  std::string failure;
  uint64_t newest_table = 0;
  for (const Backup& backup : backups) {
    if (backup.state() == Backup::STATE_FAILED) failure = backup.failure();
    newest_table = std::max(newest_table, backup.table().id());
  }
  std::erase_if(backups, [&](const Backup& backup) {
    return backup.state() != Backup::STATE_AVAILABLE ||
           (time_us == 0 && backup.table().id() != newest_table);
  });
  if (backups.empty() && !failure.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat("The history of table '", table, "' cannot be restored: ", failure));
  }
  if (backups.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat("Point in time recovery is not enabled for table '", table,
                     "', or its first scan is not complete"));
  }
  ASSIGN_OR_RETURN(Backup chosen, ChooseForTime(backups, time_us, "table '" + table + "'"));
  const int64_t chosen_us = time_us != 0 ? time_us : chosen.latest_us();
  return RestorePoint{std::move(chosen), chosen_us};
}

}  // namespace ringleader::backup
