#include "jobs/backup/history_job.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/crc32c.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/probes/rare_branches.h"
#include "jobs/backup/archives.h"
#include "jobs/backup/backup_catalog.h"
#include "jobs/backup/restorable_times.h"
#include "model/item_codec.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::Backup;
using coordinator::v1::Table;

}  // namespace

v1::Job NewHistoryJob(const Table& table, uint32_t retention_days, int64_t now_us,
                      uint64_t random) {
  v1::Job job = NewJob(JobInfo::KIND_HISTORY, table.name(), now_us, random);
  job.set_table_id(table.id());
  job.mutable_history()->set_retention_days(retention_days);
  return job;
}

std::string HistoryJob::ProblemOf(int index) const {
  const auto known = context_.job_store.FindBackup(record().captures(index).backup());
  return known.has_value() ? known->problem() : "";
}

bool HistoryJob::IsWanted() const {
  if (record().captures().empty() || record().captures(0).latest_us() == 0) return false;
  JobMonitor& monitor = context_.monitor;
  return !monitor.IsServed(info().id(), monitor.NewestTicket(info().id())) || !ProblemOf(0).empty();
}

absl::Status HistoryJob::BeginScan() {
  absl::StatusOr<Table> found = context_.catalog.Describe(info().table(), record().table_id());
  if (absl::IsNotFound(found.status()) ||
      (found.ok() && found->state() == coordinator::v1::TABLE_STATE_DELETING)) {
    if (!record().captures().empty()) return absl::OkStatus();
    if (record().history().gap().empty()) return Succeed(record());
    return absl::DataLossError(absl::StrCat(
        "the table was deleted, and its last changes are missing: ", record().history().gap()));
  }
  ASSIGN_OR_RETURN(Table table, std::move(found));
  ASSIGN_OR_RETURN(table, HoldTable(context_, std::move(table), /*pins=*/false));
  ASSIGN_OR_RETURN(table, context_.catalog.AwaitApplied(std::move(table)));
  ASSIGN_OR_RETURN(std::vector<v1::Manifest> manifests, BeginCaptures(context_, {table}));
  Backup& backup = *manifests[0].mutable_backup();
  backup.set_id(
      BackupId(backup.time_us(), crc32c::Value(absl::StrCat(info().id(), backup.time_us()))));
  backup.set_name(table.name());
  backup.set_continuous(true);
  backup.set_retention_days(record().history().retention_days());
  // A jump of the clocks may have caused this scan. Only the new backup will see them come back.
  if (!record().captures().empty()) {
    ASSIGN_OR_RETURN(const v1::Manifest old,
                     context_.backups.ReadStored(record().captures(0).backup()));
    *manifests[0].mutable_leaps() = old.leaps();
    // The old backup has not seen a jump since its last pass.
    const int64_t passed_us = std::max(old.backup().time_us(), old.backup().latest_us());
    if (backup.time_us() - passed_us > 2 * MicrosOf(context_.limits.archive_period)) {
      coordinator::v1::TimeSpan& leap = *manifests[0].add_leaps();
      leap.set_after_us(passed_us);
      leap.set_before_us(backup.time_us());
    }
  }
  auto capture = std::make_unique<Capture>(context_, std::move(manifests[0]), "");
  ASSIGN_OR_RETURN(const v1::CapturePosition position, capture->Store());
  v1::Job next = record();
  *next.add_captures() = position;
  next.mutable_info()->set_backup(position.backup());
  RETURN_IF_ERROR(Commit(std::move(next)));
  capture->Committed(position);
  captures_.push_back(std::move(capture));
  return absl::OkStatus();
}

absl::Status HistoryJob::Checkpoint(int index) {
  Capture& capture = *captures_[index];
  capture.mutable_backup().set_retention_days(record().history().retention_days());
  ASSIGN_OR_RETURN(const v1::CapturePosition position, capture.Store());
  v1::Job next = record();
  *next.mutable_captures(index) = position;
  next.mutable_info()->set_progress(capture.backup().progress());
  const auto& spans = capture.backup().inexact();
  if (position.latest_us() != 0) {
    next.mutable_history()->set_is_inexact(!spans.empty() &&
                                           spans.rbegin()->before_us() == kOpenSpanEnd);
  }
  JobStoreChange change;
  if (position.latest_us() != 0 && !context_.job_store.FindBackup(position.backup()).has_value())
    change.backups[position.backup()] = IntactBackup(capture.backup());
  RETURN_IF_ERROR(Commit(std::move(next), std::move(change)));
  capture.Committed(position);
  return absl::OkStatus();
}

// The final manifest repeats the committed one, because a pass that has failed proves nothing.
absl::Status HistoryJob::Close(int index, const std::string& cause) {
  const v1::CapturePosition position = record().captures(index);
  absl::StatusOr<std::unique_ptr<Capture>> committed =
      Capture::Open(context_, position.backup(), position.manifest());
  if (!absl::IsDataLoss(committed.status())) RETURN_IF_ERROR(committed.status());
  std::optional<v1::CapturePosition> closed;
  if (committed.ok() && position.latest_us() != 0) {
    Backup& backup = (*committed)->mutable_backup();
    backup.set_superseded(cause.empty() && backup.recording());
    backup.set_recording(false);
    if (!cause.empty()) backup.set_failure(model::Readable("its recording has ended: " + cause));
    ASSIGN_OR_RETURN(closed, (*committed)->Store());
  }
  v1::Job next = record();
  next.mutable_captures()->DeleteSubrange(index, 1);
  const bool has_gap = !cause.empty() && index == 0;
  if (has_gap) {
    next.mutable_history()->set_gap(model::Readable(cause));
    next.mutable_history()->set_gap_us(context_.clock.WallMicros());
  }
  const bool is_over = cause.empty() && next.captures().empty();
  RETURN_IF_ERROR(is_over ? Succeed(std::move(next)) : Commit(std::move(next)));
  // A deposed leader may miss files that its successor replaced, so the commit comes first.
  if (has_gap) {
    RARE_BRANCH("jobs: a history is broken");
    LogError("the history of table ", info().table(), " has a gap after backup ", position.backup(),
             ": ", cause, ". A new scan starts");
  }
  captures_.erase(captures_.begin() + index);
  passed_.reset();
  if (closed.has_value()) (*committed)->Committed(*closed);
  if (position.latest_us() == 0) context_.backups.Delete(position.backup()).IgnoreError();
  return absl::OkStatus();
}

absl::StatusOr<bool> HistoryJob::IsRescanDue() {
  if (captures_.size() > 1) return false;
  ASSIGN_OR_RETURN(const ClusterView view, context_.catalog.View());
  const int64_t now_us = view.confirmed_us.value_or(0);
  const Backup& backup = captures_[0]->backup();
  // One clock that was ahead would date the new backup in the future. A backup's first time counts
  // as exact, so the correct clocks would then seem to have been set back.
  if (record().history().is_inexact() && backup.latest_us() > now_us + kExactWithinMicros)
    return false;
  // A clock that is behind can hold back the history's time. A new backup would get that time, and
  // be due at once.
  const int64_t age_us = std::min(now_us, backup.latest_us()) - backup.time_us();
  return age_us > MicrosOf(context_.limits.rescan_after);
}

absl::StatusOr<Duration> HistoryJob::Advance(int index) {
  Capture& capture = *captures_[index];
  if (index == 0 && !capture.is_in_pass()) ticket_ = context_.monitor.NewestTicket(info().id());
  ASSIGN_OR_RETURN(const bool has_passed, capture.Step());
  context_.monitor.SetProgress(info().id(), captures_.back()->backup().progress());
  if (has_passed || (record().captures(index).latest_us() == 0 && capture.is_checkpoint_due()))
    RETURN_IF_ERROR(Checkpoint(index));
  if (!has_passed) return Duration(0);
  if (index != 0) {
    passed_.reset();  // the old backup must reach the new one's time
    return Duration(0);
  }
  context_.monitor.PassCommitted(info().id(), ticket_);
  passed_ = context_.clock.Now();
  const bool is_superseded = captures_.size() > 1 && record().captures(1).latest_us() != 0 &&
                             capture.backup().latest_us() >= captures_[1]->backup().time_us();
  if (is_superseded || !capture.backup().recording()) {
    RETURN_IF_ERROR(Close(0, ""));
    return Duration(0);
  }
  ASSIGN_OR_RETURN(const bool rescans, IsRescanDue());
  if (rescans) RETURN_IF_ERROR(BeginScan());
  return captures_.size() > 1 ? Duration(0) : context_.limits.archive_period;
}

absl::StatusOr<Duration> HistoryJob::Step() {
  if (record().captures().empty()) {
    RETURN_IF_ERROR(BeginScan());
    return Duration(0);
  }
  captures_.resize(record().captures_size());
  int index = 0;
  absl::StatusOr<Duration> pause = Duration(0);
  for (; index < record().captures_size(); ++index) {
    const v1::CapturePosition& position = record().captures(index);
    if (const std::string problem = ProblemOf(index); !problem.empty()) {
      pause = absl::DataLossError(problem);
    } else if (captures_[index] == nullptr) {
      auto opened = Capture::Open(context_, position.backup(), position.manifest());
      if (!opened.ok()) pause = opened.status();
      if (opened.ok()) captures_[index] = *std::move(opened);
    }
    if (!pause.ok()) break;
  }
  if (pause.ok()) {
    const bool is_due =
        !passed_.has_value() || IsWanted() || captures_[0]->is_in_pass() ||
        WaiterElapsed(*passed_, context_.clock.Now()) >= context_.limits.archive_period;
    index = is_due || captures_.size() == 1 || record().captures(1).latest_us() != 0 ? 0 : 1;
    pause = Advance(index);
  }
  if (!absl::IsDataLoss(pause.status())) return pause;
  const absl::Status closed = Close(index, std::string(pause.status().message()));
  if (closed.ok()) return Duration(0);
  return absl::IsDataLoss(closed) ? absl::UnavailableError(closed.message()) : closed;
}

// Only turning it off deletes the history. The archive comes first, because it costs the nodes.
absl::Status HistoryJob::CleanUp(JobStoreChange& /*last*/) {
  RETURN_IF_ERROR(ReleaseTables(context_));
  if (!record().canceled()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<Backup> backups,
                   context_.backups.ListContinuous(info().table()));
  for (const Backup& backup : backups) {
    if (backup.formation() == context_.formation && backup.table().id() == record().table_id())
      RETURN_IF_ERROR(context_.backups.Delete(backup.id()));
  }
  return absl::OkStatus();
}

}  // namespace ringleader::backup
