#include "jobs/backup/archives.h"

#include <utility>

#include "common/base/status.h"

namespace ringleader::backup {

bool HasArchive(const coordinator::v1::Table& table) {
  return table.schema().archive().view() != coordinator::v1::STREAM_VIEW_NONE;
}

bool IsHeld(const coordinator::v1::Table& table, bool pins) {
  return HasArchive(table) && (!pins || table.backing_up());
}

absl::StatusOr<coordinator::v1::Table> HoldTable(const JobContext& context,
                                                 coordinator::v1::Table table, bool pins) {
  if (IsHeld(table, pins)) return table;
  coordinator::v1::UpdateTableRequest update;
  update.set_archive(true);
  if (pins) update.set_backing_up(true);
  return context.catalog.Update(table, std::move(update));
}

void AddRelease(const JobContext& context, const coordinator::v1::Table& table,
                const std::string& job, BoardChange& change) {
  const auto is_needed_by = [&](JobInfo::Kind kind) {
    return nullptr != context.board.FindIf([&](const v1::Job& other) {
      const JobInfo& info = other.info();
      return info.kind() == kind && info.state() == JobInfo::STATE_RUNNING && info.id() != job &&
             (other.table_id() == table.id() || info.table().empty());
    });
  };
  if (table.state() != coordinator::v1::TABLE_STATE_ACTIVE ||
      (!HasArchive(table) && !table.backing_up()) || is_needed_by(JobInfo::KIND_BACKUP)) {
    return;
  }
  coordinator::v1::UpdateTableRequest update;
  if (table.backing_up()) update.set_backing_up(false);
  if (HasArchive(table) && !is_needed_by(JobInfo::KIND_HISTORY)) update.set_archive(false);
  if (update.ByteSizeLong() == 0) return;
  update.set_name(table.name());
  update.set_id(table.id());
  *change.other.mutable_update_table() = std::move(update);
}

absl::Status ReleaseTables(const JobContext& context) {
  ASSIGN_OR_RETURN(const ClusterView view, context.catalog.View({.all_tables = true}));
  for (const coordinator::v1::Table& table : view.tables) {
    BoardChange change;
    AddRelease(context, table, "", change);
    if (change.other.has_update_table())
      RETURN_IF_ERROR(context.catalog.Change(change.other).status());
  }
  return absl::OkStatus();
}

}  // namespace ringleader::backup
