#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/protocol/table_description.h"
#include "client/routing/request_key.h"
#include "common/base/status.h"
#include "jobs/backup/backup_catalog.h"
#include "jobs/backup/history_job.h"
#include "jobs/backup/restorable_times.h"
#include "jobs/backup/restore_points.h"
#include "jobs/calls/calls.h"
#include "model/item_codec.h"
#include "model/table_schema.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::Backup;

absl::Status TurnOff(const JobContext& context, const JobPtr& history) {
  if (history == nullptr) return absl::OkStatus();
  const std::string& id = history->job.info().id();
  RETURN_IF_ERROR(CancelJob(context.job_store, id));
  const absl::Status ended = AwaitJob(context, id, [](const v1::Job&) { return false; }).status();
  // The job deletes the rest later, or raises an alarm.
  return absl::IsUnavailable(ended) ? absl::OkStatus() : ended;
}

absl::Status TurnOn(const BackupCall& call, const coordinator::v1::Table& table,
                    const JobPtr& history) {
  const JobContext& context = call.context;
  const uint32_t days =
      call.request.retention_days() == 0 ? kRetentionDaysMax : call.request.retention_days();
  if (table.state() != coordinator::v1::TABLE_STATE_ACTIVE)
    return absl::FailedPreconditionError(
        absl::StrCat("Table ", table.name(), " is being created or deleted"));
  if (history != nullptr && history->job.info().state() != JobInfo::STATE_RUNNING)
    return absl::UnavailableError("the table's earlier history is still being deleted");
  StoredJob next;
  if (history == nullptr) {
    RETURN_IF_ERROR(context.location.CheckWritable());
    // The history of a deleted table of this name ends first, so that it is not taken for current.
    if (const JobPtr earlier = RunningHistoryOf(context, table.name()))
      RETURN_IF_ERROR(CatchUp(context, earlier->job.info().id()).status());
    ASSIGN_OR_RETURN(const ClusterView view, context.catalog.View());
    next.job = NewHistoryJob(table, days, view.now_us, call.random);
  } else {
    next = *history;
    next.job.mutable_history()->set_retention_days(days);
  }
  const std::string id = next.job.info().id();
  if (history == nullptr || history->job.history().retention_days() != days)
    RETURN_IF_ERROR(context.job_store.Commit({.jobs = {std::move(next)}}).status());
  return AwaitJob(context, id, [](const v1::Job& job) { return !job.captures().empty(); }).status();
}

// Returns the history as one backup. It has no times until it can restore one.
absl::StatusOr<Backup> WindowOf(const JobContext& context, const v1::Job& history) {
  ASSIGN_OR_RETURN(std::vector<Backup> backups,
                   context.backups.ListContinuous(history.info().table()));
  std::erase_if(backups, [&](const Backup& backup) {
    return backup.formation() != context.formation || backup.table().id() != history.table_id() ||
           backup.state() != Backup::STATE_AVAILABLE;
  });
  const JobInfo job = context.monitor.Describe(history);
  const absl::StatusOr<Backup> newest =
      backups.empty() ? absl::NotFoundError("") : ChooseForTime(backups, 0, "");
  Backup window;
  if (newest.ok()) {
    window = Published(JoinWindow(*newest, std::move(backups)));
    ASSIGN_OR_RETURN(const ClusterView view, context.catalog.View());
    const int64_t oldest_us =
        view.now_us - history.history().retention_days() * MicrosOf(context.limits.day);
    window.set_time_us(std::max(window.time_us(), std::min(window.latest_us(), oldest_us)));
    for (const coordinator::v1::TimeSpan& span : window.inexact()) {
      if (span.after_us() < window.time_us() && window.time_us() < span.before_us())
        window.set_time_us(std::min(span.before_us(), window.latest_us()));
    }
  } else {
    window.set_id(job.backup());
    window.set_continuous(true);
    window.set_recording(true);
    window.set_formation(context.formation);
    window.set_progress(job.progress());
    window.mutable_table()->set_name(job.table());
  }
  window.set_retention_days(history.history().retention_days());
  window.set_failure(job.alarm());
  return window;
}

// These bound one call that reads an item's history.
constexpr Duration kItemHistoryCallMax = std::chrono::milliseconds(500);
constexpr size_t kItemHistoryBytesMax = 1 << 20;

// Returns the complete continuous backups of this very table, oldest first.
absl::StatusOr<std::vector<Backup>> OwnHistoryOf(const JobContext& context,
                                                 const coordinator::v1::Table& table) {
  ASSIGN_OR_RETURN(std::vector<Backup> backups, context.backups.ListContinuous(table.name()));
  std::erase_if(backups, [&](const Backup& backup) {
    return backup.formation() != context.formation || backup.table().id() != table.id() ||
           backup.state() != Backup::STATE_AVAILABLE;
  });
  if (!backups.empty()) return backups;
  if (context.job_store.FindHistory(table.id()) == nullptr)
    return absl::NotFoundError("point-in-time recovery is off");
  return absl::UnavailableError("point-in-time recovery has not finished its first scan");
}

absl::Status AddRecordsOfItem(const v1::DataFile& file, const model::KeySchema& schema,
                              const std::string& encoded_key, coordinator::v1::SnapshotPage& page) {
  const absl::StatusOr<model::Item> key = model::DecodeItem(encoded_key);
  if (!key.ok() || key->Find(schema.partition.name) == nullptr)
    return absl::InvalidArgumentError("the cursor is not the key of an item");
  for (const std::string& encoded : file.items()) {
    const auto is_equal = [&encoded](const model::Attribute& part) {
      return client::FindEncodedAttribute(encoded, part.name).value_or(std::nullopt) == part.value;
    };
    if (key->size() != (schema.sort ? 2 : 1) || !std::ranges::all_of(*key, is_equal)) continue;
    data::v1::ChangeRecord scanned;
    scanned.set_new_item(encoded);
    page.add_items(scanned.SerializeAsString());
  }
  for (const v1::DataFile::Change& change : file.changes()) {
    if (change.record().key() == encoded_key) page.add_items(change.record().SerializeAsString());
  }
  return absl::OkStatus();
}

}  // namespace

CallResult UpdateContinuousBackups(const BackupCall& call) {
  if (call.request.retention_days() > kRetentionDaysMax)
    return absl::InvalidArgumentError("The recovery period must be 1 to 35 days");
  RETURN_IF_ERROR(model::ValidateName(call.request.table(), "TableName"));
  ASSIGN_OR_RETURN(const coordinator::v1::Table table,
                   call.context.catalog.Describe(call.request.table()));
  const JobPtr history = call.context.job_store.FindHistory(table.id());
  RETURN_IF_ERROR(call.request.enable() ? TurnOn(call, table, history)
                                        : TurnOff(call.context, history));
  return DescribeContinuousBackups(call);
}

CallResult DescribeContinuousBackups(const BackupCall& call) {
  const JobContext& context = call.context;
  ASSIGN_OR_RETURN(const coordinator::v1::Table table,
                   context.catalog.Describe(call.request.table()));
  BackupResponse response;
  JobPtr history = context.job_store.FindHistory(table.id());
  if (history == nullptr || history->job.info().state() != JobInfo::STATE_RUNNING) return response;
  ASSIGN_OR_RETURN(const bool is_current, CatchUp(context, history->job.info().id()));
  history = context.job_store.FindHistory(table.id());
  if (history == nullptr) return response;
  Backup& window = *response.add_backups();
  ASSIGN_OR_RETURN(window, WindowOf(context, history->job));
  if (!is_current && window.failure().empty() && window.state() == Backup::STATE_AVAILABLE) {
    const std::string error = context.monitor.Describe(history->job).error();
    window.set_failure(
        absl::StrCat("the newest changes are not copied yet", error.empty() ? "" : ": ", error));
  }
  return response;
}

// The first call only has the newest changes copied, which may take most of a call's time.
CallResult ReadItemHistory(const BackupCall& call) {
  const JobContext& context = call.context;
  const Instant began = context.clock.Now();
  ASSIGN_OR_RETURN(const coordinator::v1::Table table,
                   context.catalog.Describe(call.request.table()));
  ASSIGN_OR_RETURN(const std::vector<Backup> backups, OwnHistoryOf(context, table));
  BackupResponse response;
  if (call.request.backup().empty()) {
    if (const JobPtr history = context.job_store.FindHistory(table.id()))
      RETURN_IF_ERROR(CatchUp(context, history->job.info().id()).status());
    response.add_backups()->set_id(backups.front().id());
    return response;
  }
  const auto backup = std::ranges::find(backups, call.request.backup(), &Backup::id);
  if (backup == backups.end())
    return absl::FailedPreconditionError("a part of the history has just expired; try again");
  ASSIGN_OR_RETURN(const v1::Manifest manifest, context.backups.ReadStored(backup->id()));
  const auto files = static_cast<uint32_t>(manifest.files_size());
  uint32_t next = call.request.first_file();
  while (next < files) {
    ASSIGN_OR_RETURN(const v1::DataFile file,
                     context.files.ReadData(manifest, manifest.files(static_cast<int>(next++))));
    RETURN_IF_ERROR(AddRecordsOfItem(file, client::SchemaOf(table).key, call.request.cursor(),
                                     *response.mutable_page()));
    if (WaiterElapsed(began, context.clock.Now()) > kItemHistoryCallMax ||
        response.ByteSizeLong() > kItemHistoryBytesMax)
      break;
  }
  const double part = next < files ? static_cast<double>(next) / files : 1;
  response.set_progress((static_cast<double>(backup - backups.begin()) + part) /
                        static_cast<double>(backups.size()));
  if (next < files) response.set_next_file(next);
  const auto following = next < files ? backup : backup + 1;
  if (following != backups.end()) response.add_backups()->set_id(following->id());
  return response;
}

}  // namespace ringleader::backup
