#include "jobs/backup/schedule_job.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "jobs/backup/backup_job.h"

namespace ringleader::backup {
namespace {

// The time of day may jump, so the job looks at it again after this time.
constexpr Duration kSchedulePauseMax = std::chrono::seconds(30);
constexpr Duration kScheduleBusyPause = std::chrono::seconds(1);

}  // namespace

absl::Status ScheduleJob::StartBackup(const ClusterView& view) {
  if (!info().table().empty() && view.tables.empty())
    return absl::UnavailableError(absl::StrCat("there is no table ", info().table()));
  v1::Job backup = NewBackupJob(view.tables.empty() ? coordinator::v1::Table() : view.tables[0],
                                info().schedule().name(), view.now_us,
                                crc32c::Value(absl::StrCat(info().id(), view.now_us)));
  backup.mutable_info()->set_parent(info().id());
  backup.set_keep_s(info().schedule().keep_s());
  v1::Job next = record();
  next.clear_children();
  next.add_children(backup.info().id());
  next.mutable_info()->set_backup(backup.info().id());
  next.set_due_us(view.now_us + MicrosOf(std::chrono::seconds(info().schedule().every_s())));
  return Commit(std::move(next), {.jobs = {{std::move(backup)}}});
}

absl::StatusOr<Duration> ScheduleJob::Step() {
  if (info().paused()) return kSchedulePauseMax;
  const JobPtr last =
      record().children().empty() ? nullptr : context_.job_store.Find(record().children(0));
  if (last != nullptr && !HasEnded(last->job.info())) return kScheduleBusyPause;
  ASSIGN_OR_RETURN(const ClusterView view, context_.catalog.View({.table = info().table()}));
  const Duration left = std::chrono::microseconds(record().due_us() - view.now_us);
  // More than one interval is left only if the clocks were set back.
  if (left <= Duration(0) || left > 2 * std::chrono::seconds(info().schedule().every_s())) {
    RETURN_IF_ERROR(StartBackup(view));
    return kScheduleBusyPause;
  }
  if (last != nullptr && last->job.info().state() == JobInfo::STATE_FAILED)
    return absl::UnavailableError("its last backup has failed: " + last->job.info().error());
  return std::min(left, kSchedulePauseMax);
}

}  // namespace ringleader::backup
