#include "jobs/transfer/cluster_restore_job.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "jobs/backup/backup_catalog.h"
#include "jobs/transfer/load_plan.h"

namespace ringleader::backup {
namespace {

constexpr Duration kTablesPollPause = std::chrono::milliseconds(250);

absl::Status FinalIfMissing(const absl::Status& status) {
  return absl::IsNotFound(status) ? absl::DataLossError(status.message()) : status;
}

}  // namespace

absl::Status CheckRoomFor(const v1::Manifest& manifest, const ClusterView& view) {
  if (!manifest.access().empty() && !view.access.records().empty()) {
    return absl::FailedPreconditionError(
        "This cluster has users or policies of its own. Restore into an empty cluster, or restore "
        "single tables by their ARNs");
  }
  for (const v1::Manifest::Member& member : manifest.members()) {
    if (std::ranges::count(view.tables, member.table(), &coordinator::v1::Table::name) == 0)
      continue;
    return absl::FailedPreconditionError(
        absl::StrCat("Table ", member.table(),
                     " exists already. Restore into an empty cluster before any client uses it, or "
                     "restore single tables by their ARNs"));
  }
  return absl::OkStatus();
}

absl::Status ClusterRestoreJob::RestoreAccess() {
  ASSIGN_OR_RETURN(const ClusterView view,
                   context_.catalog.View({.all_tables = true, .access = true}));
  if (const absl::Status room = CheckRoomFor(*manifest_, view); !room.ok())
    return absl::DataLossError(room.message());
  access::v1::RecordSet records;
  if (!records.ParseFromString(manifest_->access()))
    return absl::DataLossError("the backup's users and policies cannot be read");
  BoardChange change;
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
  const absl::StatusOr<v1::Manifest> source = context_.backups.ReadStored(member.backup());
  RETURN_IF_ERROR(FinalIfMissing(source.status()));
  v1::Job restore = NewJob(JobInfo::KIND_RESTORE, member.table(), info().created_us() + 1000,
                           crc32c::Value(info().id()) + record().children_size());
  restore.mutable_info()->set_parent(info().id());
  restore.mutable_load()->set_history_days(member.history_days());
  absl::Status started = PlanExactRestore(source->backup(), restore);
  v1::Job next = record();
  next.add_children(restore.info().id());
  if (started.ok()) started = Commit(std::move(next), StartOfLoad(std::move(restore)));
  const bool is_refused = absl::IsAlreadyExists(started) || absl::IsInvalidArgument(started);
  return is_refused ? absl::DataLossError(started.message()) : started;
}

// The restores have alarms of their own.
absl::StatusOr<Duration> ClusterRestoreJob::AwaitTables() {
  double progress = 0;
  bool is_done = true;
  for (const std::string& id : record().children()) {
    const JobPtr child = context_.board.Find(id);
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
  if (is_done) RETURN_IF_ERROR(Succeed(record()));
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

absl::Status ClusterRestoreJob::CleanUp(BoardChange& /*last*/) {
  for (const std::string& id : record().children()) RETURN_IF_ERROR(CancelJob(context_.board, id));
  return absl::OkStatus();
}

}  // namespace ringleader::backup
