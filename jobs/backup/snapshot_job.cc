#include "jobs/backup/snapshot_job.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/probes/rare_branches.h"
#include "jobs/backup/archives.h"
#include "jobs/snapshot/page_merger.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::Table;

constexpr Duration kSnapshotCheckPause = std::chrono::seconds(1);
// A snapshot may use a quarter of a disk's room. The rest is for the tables, and for the writes of
// the seconds that the reports and the release take.
constexpr uint64_t kRoomPerKeptByte = 3;
constexpr uint64_t kCrowdingBytesMin = 1 << 20;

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

absl::StatusOr<ClusterView> ViewOfSnapshot(const JobContext& context, const JobInfo& job) {
  const bool is_of_redis = job.table() == snapshot::kRedisSubject;
  ASSIGN_OR_RETURN(ClusterView view, context.catalog.View({.table = is_of_redis ? "" : job.table(),
                                                           .all_tables = is_of_redis,
                                                           .disks = true}));
  std::erase_if(view.tables, [&job](const Table& table) {
    return table.state() != coordinator::v1::TABLE_STATE_ACTIVE || !IsSnapshotOf(job, table.name());
  });
  return view;
}

}  // namespace

absl::StatusOr<std::vector<Table>> TablesOfSnapshot(const JobContext& context, const JobInfo& job) {
  ASSIGN_OR_RETURN(ClusterView view, ViewOfSnapshot(context, job));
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

// An archive that a backup records too would exist without the snapshot, so only its growth counts.
std::string SnapshotJob::FindCrowdedDisk(const ClusterView& view) {
  for (const jobs::NodeDisk& disk : view.disks) {
    uint64_t bytes = 0;
    for (const Table& table : view.tables) {
      const auto stream = disk.stream_bytes.find(table.schema().archive().id());
      if (stream == disk.stream_bytes.end()) continue;
      const bool is_shared =
          table.backing_up() || context_.job_store.FindHistory(table.id()) != nullptr;
      const uint64_t earlier =
          earlier_bytes_.try_emplace({disk.node, stream->first}, is_shared ? stream->second : 0)
              .first->second;
      bytes += stream->second - std::min(stream->second, earlier);
    }
    if (bytes < kCrowdingBytesMin || bytes * kRoomPerKeptByte <= disk.room_bytes) continue;
    return absl::StrCat("the old items that it keeps take ", bytes >> 20, " MiB on node ",
                        disk.node, ", which has room for only ", disk.room_bytes >> 20,
                        " MiB more. Read the export faster, export while the table is written "
                        "less, or enlarge the disk");
  }
  return "";
}

// Only a page gives the job progress. The record comes first, because BeginSnapshot checks it.
absl::Status SnapshotJob::ThinArchives(const ClusterView& view) {
  if (!record().held().is_read()) {
    if (record().held().time_us() == 0 || context_.monitor.Describe(record()).progress() == 0)
      return absl::OkStatus();
    v1::Job next = record();
    next.mutable_held()->set_is_read(true);
    RETURN_IF_ERROR(Commit(std::move(next)));
  }
  for (const Table& table : view.tables) RETURN_IF_ERROR(ThinArchive(context_, table));
  return absl::OkStatus();
}

absl::StatusOr<Duration> SnapshotJob::End(const std::string& why) {
  LogWarning(JobName(info()), " ends, because ", why);
  context_.monitor.NoteEnd(info().id(), why);
  RETURN_IF_ERROR(CancelJob(context_.job_store, info().id()));
  return Duration(0);
}

absl::StatusOr<Duration> SnapshotJob::Step() {
  if (context_.monitor.SinceCall(info().id()) > context_.limits.snapshot_lease) {
    RARE_BRANCH("jobs: a snapshot outlives its reader");
    return End("its reader was paused for too long, or has stopped");
  }
  if (!record().has_held()) RETURN_IF_ERROR(HoldTables());
  ASSIGN_OR_RETURN(const ClusterView view, ViewOfSnapshot(context_, info()));
  if (const std::string why = FindCrowdedDisk(view); !why.empty()) return End(why);
  RETURN_IF_ERROR(ThinArchives(view));
  return kSnapshotCheckPause;
}

absl::Status SnapshotJob::CleanUp(JobStoreChange& /*last*/) { return ReleaseTables(context_); }

}  // namespace ringleader::backup
