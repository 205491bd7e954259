#include "jobs/transfer/cluster_restore_job.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/crc32c.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "jobs/backup/backup_catalog.h"
#include "jobs/backup/cluster_records.h"
#include "jobs/transfer/existing_tables.h"
#include "jobs/transfer/load_plan.h"

namespace ringleader::backup {
namespace {

constexpr Duration kTablesPollPause = std::chrono::milliseconds(250);

absl::Status FinalIfMissing(const absl::Status& status) {
  return absl::IsNotFound(status) ? absl::DataLossError(status.message()) : status;
}

absl::Status FinalIfTaken(const absl::Status& status) {
  return absl::IsFailedPrecondition(status) ? absl::DataLossError(status.message()) : status;
}

}  // namespace

absl::Status CheckRoomFor(const JobContext& context, const v1::Manifest& manifest,
                          const ClusterView& view) {
  if (!manifest.access().empty() && !view.access.records().empty()) {
    return absl::FailedPreconditionError(
        "This cluster has users or policies of its own. Restore into an empty cluster, or restore "
        "single tables by their ARNs");
  }
  for (const v1::Manifest::Member& member : manifest.members()) {
    const auto table =
        std::ranges::find(view.tables, member.table(), &coordinator::v1::Table::name);
    if (table == view.tables.end()) continue;
    ASSIGN_OR_RETURN(const bool stays, HoldsOnlyLiveState(context, *table));
    if (stays) continue;
    const absl::StatusOr<v1::Manifest> source = context.backups.ReadStored(member.backup());
    RETURN_IF_ERROR(FinalIfMissing(source.status()));
    RETURN_IF_ERROR(CheckFillable(context, *table, source->backup().table().schema()));
  }
  return absl::OkStatus();
}

absl::StatusOr<coordinator::v1::Backup> ClusterRestoreJob::ReadMember(
    const v1::Manifest::Member& member) {
  const absl::StatusOr<v1::Manifest> source = context_.backups.ReadStored(member.backup());
  RETURN_IF_ERROR(FinalIfMissing(source.status()));
  return source->backup();
}

void ClusterRestoreJob::LogNotes(const v1::Job& next) const {
  for (int i = info().notes_size(); i < next.info().notes_size(); ++i)
    LogWarning(JobName(info()), ": ", next.info().notes(i));
}

absl::Status ClusterRestoreJob::RestoreAccess() {
  ASSIGN_OR_RETURN(const ClusterView view,
                   context_.catalog.View({.all_tables = true, .access = true}));
  RETURN_IF_ERROR(FinalIfTaken(CheckRoomFor(context_, *manifest_, view)));
  access::v1::RecordSet records;
  if (!records.ParseFromString(manifest_->access()))
    return absl::DataLossError("the backup's users and policies cannot be read");
  for (const v1::Manifest::Member& member : manifest_->members()) {
    if (!absl::StrContains(manifest_->access(), "stream")) break;
    ASSIGN_OR_RETURN(const coordinator::v1::Backup source, ReadMember(member));
    for (access::v1::Record& each : *records.mutable_records()) {
      for (access::v1::Document& policy : *each.mutable_documents())
        policy.set_text(WithRestoredStream(policy.text(), source.table(), children_us()));
    }
    context_.monitor.Advanced(info().id());
  }
  JobStoreChange change;
  for (const access::v1::Record& each : records.records()) {
    if (record().load().drops_credentials() && !each.sealed_secret().empty()) continue;
    change.other.mutable_change_access()->set_expected_version(view.access.version());
    *change.other.mutable_change_access()->add_put() = each;
  }
  v1::Job next = record();
  next.mutable_load()->set_loaded(true);
  return Commit(std::move(next), std::move(change));
}

absl::Status ClusterRestoreJob::StartNextTable() {
  const v1::Manifest::Member& member = manifest_->members(record().children_size());
  ASSIGN_OR_RETURN(const coordinator::v1::Backup source, ReadMember(member));
  v1::Job restore = NewJob(JobInfo::KIND_RESTORE, member.table(), children_us(),
                           crc32c::Value(info().id()) + record().children_size());
  restore.mutable_info()->set_parent(info().id());
  restore.mutable_load()->set_history_days(member.history_days());
  if (const absl::Status planned = PlanExactRestore(source, restore); !planned.ok())
    return absl::DataLossError(planned.message());
  v1::Job next = record();
  next.add_children(restore.info().id());
  absl::StatusOr<JobStoreChange> start =
      StartOfFill(context_, std::move(restore), source.table().schema());
  // This comes second, because a client may create the table at any moment.
  ASSIGN_OR_RETURN(const ClusterView view, context_.catalog.View({.table = member.table()}));
  const absl::StatusOr<bool> stays =
      view.tables.empty() ? false : HoldsOnlyLiveState(context_, view.tables[0]);
  RETURN_IF_ERROR(stays.status());
  if (*stays) {
    next.mutable_children()->rbegin()->clear();
    next.mutable_info()->add_notes(
        absl::StrCat("table ", member.table(), " is not restored, because it is in use"));
    start = JobStoreChange();
  }
  RETURN_IF_ERROR(FinalIfTaken(start.status()));
  if (source.table().schema().replication().id() != 0)
    next.mutable_info()->add_notes(absl::StrCat("table ", member.table(), " is no longer global"));
  LogNotes(next);
  const absl::Status started = Commit(std::move(next), *std::move(start));
  return absl::IsInvalidArgument(started) ? absl::DataLossError(started.message()) : started;
}

absl::Status ClusterRestoreJob::Finish() {
  ASSIGN_OR_RETURN(const ClusterView view,
                   context_.catalog.View({.all_tables = true, .records = true}));
  v1::Job next = record();
  ASSIGN_OR_RETURN(JobStoreChange change, RestoreRecords(*manifest_, view, *next.mutable_info()));
  LogNotes(next);
  return Succeed(std::move(next), std::move(change));
}

// The restores have alarms of their own.
absl::StatusOr<Duration> ClusterRestoreJob::AwaitTables() {
  double progress = 0;
  bool is_done = true;
  for (const std::string& id : record().children()) {
    if (id.empty()) continue;
    const JobPtr child = context_.job_store.Find(id);
    if (child == nullptr)
      return absl::DataLossError(absl::StrCat("the record of job ", id, " is gone"));
    const JobInfo& restore = child->job.info();
    if (HasEnded(restore) && restore.state() != JobInfo::STATE_SUCCEEDED) {
      return absl::DataLossError(
          absl::StrCat("table ", restore.table(), ": ",
                       restore.error().empty() ? "its restore was canceled" : restore.error()));
    }
    is_done &= HasEnded(restore);
    progress += restore.progress() / record().children_size();
  }
  context_.monitor.SetProgress(info().id(), progress);
  if (is_done) RETURN_IF_ERROR(Finish());
  return kTablesPollPause;
}

absl::StatusOr<Duration> ClusterRestoreJob::Step() {
  if (!manifest_.has_value()) {
    absl::StatusOr<v1::Manifest> read = context_.backups.ReadStored(info().backup());
    RETURN_IF_ERROR(FinalIfMissing(read.status()));
    manifest_ = *std::move(read);
  }
  if (record().load().loaded() && record().children_size() == manifest_->members_size())
    return AwaitTables();
  RETURN_IF_ERROR(record().load().loaded() ? StartNextTable() : RestoreAccess());
  return Duration(0);
}

absl::Status ClusterRestoreJob::CleanUp(JobStoreChange& /*last*/) {
  for (const std::string& id : record().children())
    RETURN_IF_ERROR(CancelJob(context_.job_store, id));
  return absl::OkStatus();
}

}  // namespace ringleader::backup
