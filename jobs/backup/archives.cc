#include "jobs/backup/archives.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "common/base/status.h"
#include "jobs/snapshot/page_merger.h"
#include "model/large_items.h"

namespace ringleader::backup {
namespace {

bool IsReadBySnapshot(const JobContext& context, const coordinator::v1::Table& table) {
  return nullptr != context.job_store.FindIf([&table](const v1::Job& job) {
    return job.info().state() == JobInfo::STATE_RUNNING && IsSnapshotOf(job.info(), table.name());
  });
}

// Returns true if a running job of this kind, other than `job`, records the table.
bool IsNeededBy(JobInfo::Kind kind, const JobContext& context, const coordinator::v1::Table& table,
                const std::string& job = "") {
  return nullptr != context.job_store.FindIf([&](const v1::Job& other) {
    const JobInfo& info = other.info();
    return info.kind() == kind && info.state() == JobInfo::STATE_RUNNING && info.id() != job &&
           (other.table_id() == table.id() || info.table().empty());
  });
}

// A restore undoes only the changes that a scan may have seen.
void DropOldImages(const JobContext& context, const coordinator::v1::Table& table,
                   JobStoreChange& change) {
  if (table.state() != coordinator::v1::TABLE_STATE_ACTIVE || table.backing_up() ||
      table.schema().archive().view() != coordinator::v1::STREAM_VIEW_NEW_AND_OLD_IMAGES ||
      IsReadBySnapshot(context, table)) {
    return;
  }
  const JobPtr history = context.job_store.FindHistory(table.id());
  if (history == nullptr || history->job.captures().empty() ||
      std::ranges::count(history->job.captures(), 0, &v1::CapturePosition::latest_us) > 0) {
    return;
  }
  coordinator::v1::UpdateTableRequest& update = *change.other.mutable_update_table();
  update.set_name(table.name());
  update.set_id(table.id());
  update.set_archive(true);
  update.set_archive_view(coordinator::v1::STREAM_VIEW_NEW_IMAGE);
}

}  // namespace

bool HasArchive(const coordinator::v1::Table& table) {
  return table.schema().archive().view() != coordinator::v1::STREAM_VIEW_NONE;
}

bool IsHeld(const coordinator::v1::Table& table, bool pins) {
  return pins ? table.backing_up() && KeepsOldImages(table)
              : table.schema().archive().view() == coordinator::v1::STREAM_VIEW_NEW_AND_OLD_IMAGES;
}

absl::StatusOr<coordinator::v1::Table> HoldTable(const JobContext& context,
                                                 coordinator::v1::Table table, bool pins) {
  if (IsHeld(table, pins)) return table;
  coordinator::v1::UpdateTableRequest update;
  update.set_archive(true);
  if (pins) update.set_backing_up(true);
  if (pins && (!HasArchive(table) || KeepsFirstImages(table)))
    update.set_archive_view(coordinator::v1::STREAM_VIEW_OLD_IMAGE);
  return context.catalog.Update(table, std::move(update));
}

bool KeepsOldImages(const coordinator::v1::Table& table) {
  const coordinator::v1::StreamView view = table.schema().archive().view();
  return view == coordinator::v1::STREAM_VIEW_NEW_AND_OLD_IMAGES ||
         view == coordinator::v1::STREAM_VIEW_OLD_IMAGE;
}

absl::StatusOr<coordinator::v1::Table> KeepOldImages(const JobContext& context,
                                                     coordinator::v1::Table table) {
  if (KeepsOldImages(table)) return table;
  coordinator::v1::UpdateTableRequest update;
  update.set_archive(true);
  if (!HasArchive(table) || KeepsFirstImages(table))
    update.set_archive_view(coordinator::v1::STREAM_VIEW_OLD_IMAGE);
  return context.catalog.Update(table, std::move(update));
}

bool KeepsFirstImages(const coordinator::v1::Table& table) {
  return table.schema().archive().view() == coordinator::v1::STREAM_VIEW_KEYS_ONLY;
}

absl::Status ThinArchive(const JobContext& context, const coordinator::v1::Table& table) {
  const JobPtr unread = context.job_store.FindIf([&table](const v1::Job& job) {
    return job.info().state() == JobInfo::STATE_RUNNING && IsSnapshotOf(job.info(), table.name()) &&
           !job.held().is_read();
  });
  if (!KeepsOldImages(table) || table.backing_up() || unread != nullptr ||
      IsNeededBy(JobInfo::KIND_BACKUP, context, table) ||
      IsNeededBy(JobInfo::KIND_HISTORY, context, table)) {
    return absl::OkStatus();
  }
  coordinator::v1::UpdateTableRequest update;
  update.set_archive(true);
  update.set_archive_view(coordinator::v1::STREAM_VIEW_KEYS_ONLY);
  return context.catalog.Update(table, std::move(update)).status();
}

bool IsRedisDatabase(const std::string& table) {
  return model::IsReservedTable(table) && absl::ascii_isdigit(table.back());
}

bool IsSnapshotOf(const JobInfo& job, const std::string& table) {
  return job.kind() == JobInfo::KIND_SNAPSHOT &&
         (job.table() == snapshot::kRedisSubject ? IsRedisDatabase(table) : job.table() == table);
}

void AddRelease(const JobContext& context, const coordinator::v1::Table& table,
                const std::string& job, JobStoreChange& change) {
  if (table.state() != coordinator::v1::TABLE_STATE_ACTIVE ||
      (!HasArchive(table) && !table.backing_up()) ||
      IsNeededBy(JobInfo::KIND_BACKUP, context, table, job)) {
    return;
  }
  coordinator::v1::UpdateTableRequest update;
  if (table.backing_up()) update.set_backing_up(false);
  if (HasArchive(table) && !IsNeededBy(JobInfo::KIND_HISTORY, context, table, job) &&
      !IsReadBySnapshot(context, table))
    update.set_archive(false);
  if (update.ByteSizeLong() == 0) return;
  update.set_name(table.name());
  update.set_id(table.id());
  *change.other.mutable_update_table() = std::move(update);
}

absl::Status ReleaseTables(const JobContext& context) {
  ASSIGN_OR_RETURN(const ClusterView view, context.catalog.View({.all_tables = true}));
  for (const coordinator::v1::Table& table : view.tables) {
    JobStoreChange change;
    AddRelease(context, table, "", change);
    if (!change.other.has_update_table()) DropOldImages(context, table, change);
    if (change.other.has_update_table())
      RETURN_IF_ERROR(context.catalog.Change(change.other).status());
  }
  return absl::OkStatus();
}

}  // namespace ringleader::backup
