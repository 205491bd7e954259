#include "jobs/backup/snapshot_job.h"

#include <utility>

#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/probes/rare_branches.h"
#include "jobs/backup/archives.h"
#include "jobs/snapshot/page_merger.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::Table;

constexpr Duration kSnapshotCheckPause = std::chrono::seconds(1);

// The settings are left out, because a reader of the items need not be allowed to see them.
Table KeysAndArchiveOf(const Table& table) {
  Table held;
  held.set_id(table.id());
  held.set_name(table.name());
  *held.mutable_schema()->mutable_partition_key() = table.schema().partition_key();
  *held.mutable_schema()->mutable_sort_key() = table.schema().sort_key();
  *held.mutable_schema()->mutable_archive() = table.schema().archive();
  return held;
}

}  // namespace

absl::StatusOr<std::vector<Table>> TablesOfSnapshot(const JobContext& context, const JobInfo& job) {
  const bool is_of_redis = job.table() == snapshot::kRedisSubject;
  ASSIGN_OR_RETURN(ClusterView view, context.catalog.View({.table = is_of_redis ? "" : job.table(),
                                                           .all_tables = is_of_redis}));
  std::erase_if(view.tables, [&job](const Table& table) {
    return table.state() != coordinator::v1::TABLE_STATE_ACTIVE || !IsSnapshotOf(job, table.name());
  });
  return std::move(view.tables);
}

absl::Status SnapshotJob::HoldTables() {
  ASSIGN_OR_RETURN(std::vector<Table> tables, TablesOfSnapshot(context_, info()));
  for (Table& table : tables) {
    ASSIGN_OR_RETURN(table, KeepOldImages(context_, table));
  }
  v1::Job next = record();
  v1::HeldTables& held = *next.mutable_held();
  for (const Table& table : tables) {
    ASSIGN_OR_RETURN(const Table applied, context_.catalog.AwaitApplied(table));
    *held.add_tables() = KeysAndArchiveOf(applied);
  }
  return Commit(std::move(next));
}

absl::StatusOr<Duration> SnapshotJob::Step() {
  if (context_.monitor.SinceCall(info().id()) > context_.limits.snapshot_lease) {
    RARE_BRANCH("jobs: a snapshot outlives its reader");
    LogInfo(JobName(info()), " ends, because its reader has stopped calling");
    RETURN_IF_ERROR(CancelJob(context_.job_store, info().id()));
    return Duration(0);
  }
  if (!record().has_held()) RETURN_IF_ERROR(HoldTables());
  return kSnapshotCheckPause;
}

absl::Status SnapshotJob::CleanUp(JobStoreChange& /*last*/) { return ReleaseTables(context_); }

}  // namespace ringleader::backup
