#include "jobs/backup/backup_jobs.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "model/table_schema.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::Backup;
using coordinator::v1::Table;

constexpr Duration kArchivePeriod = std::chrono::seconds(60);
constexpr Duration kRetryPause = std::chrono::seconds(1);
// A backup that is not continuous keeps its table from being deleted, so it does not wait forever.
constexpr Duration kFailingMax = std::chrono::minutes(10);
constexpr Duration kMaintainPeriod = std::chrono::minutes(10);
constexpr int64_t kDayMicros = int64_t{86'400} * 1'000'000;
// A continuous backup starts again with a new scan after this time, which bounds a restore's work.
constexpr int64_t kRescanMicros = 7 * kDayMicros;
constexpr uint32_t kRetentionDaysMax = 35;
constexpr size_t kBackupJobsMax = 5000;
constexpr int kCatchUpStepsMax = 8;
// A scan rests for a multiple of each step's time, which leaves the nodes to their clients.
constexpr int kScanRestFactor = 2;
constexpr Duration kScanRestMax = std::chrono::seconds(1);

bool HasArchive(const Table& table) {
  return table.schema().archive().view() != coordinator::v1::STREAM_VIEW_NONE;
}

bool IsRestorableAtTimes(const Backup& backup) {
  return backup.continuous() && backup.state() == Backup::STATE_AVAILABLE;
}

int64_t EarliestMicros(const Backup& backup, int64_t now_us) {
  return std::max(backup.time_us(),
                  std::min(backup.latest_us(), now_us - backup.retention_days() * kDayMicros));
}

}  // namespace

absl::Status BackupJobs::Load() {
  uint64_t formation = 0;
  context_.router.ReadMap(
      [&formation](const client::ClusterMap& map) { formation = map.formation(); });
  if (formation == 0) return absl::UnavailableError("the cluster map has not arrived yet");
  jobs_.clear();
  ASSIGN_OR_RETURN(const std::vector<std::string> ids, context_.files.ListIds());
  for (const std::string& id : ids) {
    absl::StatusOr<v1::Manifest> manifest = context_.files.ReadManifest(id);
    if (absl::IsNotFound(manifest.status()) || absl::IsDataLoss(manifest.status())) continue;
    RETURN_IF_ERROR(manifest.status());
    if (manifest->formation() == formation && manifest->backup().recording())
      Adopt(*std::move(manifest));
  }
  ReportMissingBackups();
  return absl::OkStatus();
}

// ReconcileTables disables the archives of these tables, which must not happen unnoticed.
void BackupJobs::ReportMissingBackups() {
  std::map<uint64_t, std::string> recorded;
  context_.router.ReadMap([&recorded](const client::ClusterMap& map) {
    for (const auto& [id, table] : map.tables()) {
      const Table& description = table->description;
      if (description.state() == coordinator::v1::TABLE_STATE_ACTIVE && HasArchive(description) &&
          !description.backing_up())
        recorded[id] = description.name();
    }
  });
  for (const auto& [id, name] : recorded) {
    if (!ContinuousJobsOf(id).empty()) continue;
    context_.on_failure(absl::StrCat(
        "point-in-time recovery of table ", name,
        " is off, because the backup location has no readable manifest for it. Check that all "
        "coordinators see the same location and master keys, then turn it on again"));
  }
}

// An archive closes when its table is deleted, or when a leader has not found the backup.
void BackupJobs::RestartIfTableExists(const Backup& backup) {
  const absl::StatusOr<Table> table = context_.catalog.Describe(backup.table().name());
  if (!table.ok() || table->id() != backup.table().id() ||
      table->state() != coordinator::v1::TABLE_STATE_ACTIVE ||
      ContinuousJobsOf(table->id()).back()->capture->backup().id() != backup.id())
    return;
  context_.on_failure(absl::StrCat("the history of table ", table->name(),
                                   " has a gap after backup ", backup.id(), "; a new scan starts"));
  interrupted_.push_back(backup);
}

void BackupJobs::Adopt(v1::Manifest manifest) {
  Job& job = jobs_[manifest.backup().id()];
  job = {std::make_unique<Capture>(context_.router, context_.files, std::move(manifest),
                                   context_.random.Next()),
         context_.clock.Now()};
}

absl::StatusOr<Backup> BackupJobs::Start(Table table, Backup wanted, uint64_t request_id) {
  if (jobs_.size() >= kBackupJobsMax)
    return absl::FailedPreconditionError("too many backups are running");
  coordinator::v1::UpdateTableRequest update;
  update.set_archive(true);
  if (!wanted.continuous()) update.set_backing_up(true);
  ASSIGN_OR_RETURN(table, context_.catalog.Update(table, update));
  ASSIGN_OR_RETURN(table, context_.catalog.AwaitApplied(std::move(table)));
  ASSIGN_OR_RETURN(v1::Manifest manifest, BeginCapture(context_.router, table));
  wanted.MergeFrom(manifest.backup());
  wanted.set_id(BackupId(wanted.time_us(), request_id != 0 ? request_id : context_.random.Next()));
  *manifest.mutable_backup() = wanted;
  RETURN_IF_ERROR(context_.files.WriteManifest(manifest));
  Adopt(std::move(manifest));
  return wanted;
}

absl::StatusOr<Backup> BackupJobs::Create(const Request& request) {
  RETURN_IF_ERROR(model::ValidateName(request.name(), "BackupName"));
  ASSIGN_OR_RETURN(const std::vector<std::string> ids, context_.files.ListIds());
  const std::string own = BackupId(0, request.request_id());
  for (const std::string& id : ids) {
    if (request.request_id() == 0 || !absl::EndsWith(id, own.substr(own.find('-')))) continue;
    const absl::StatusOr<v1::Manifest> earlier = Find(request.table(), id);
    if (earlier.ok() && earlier->backup().name() == request.name()) return earlier->backup();
  }
  ASSIGN_OR_RETURN(Table table, context_.catalog.Describe(request.table()));
  Backup wanted;
  wanted.set_name(request.name());
  return Start(std::move(table), std::move(wanted), request.request_id());
}

absl::StatusOr<v1::Manifest> BackupJobs::Find(const std::string& table, const std::string& id) {
  const auto job = jobs_.find(id);
  absl::StatusOr<v1::Manifest> manifest =
      job != jobs_.end() ? job->second.capture->manifest() : context_.files.ReadManifest(id);
  if (manifest.ok() && manifest->backup().table().name() != table)
    return absl::NotFoundError("Backup not found: " + id);
  return manifest;
}

absl::StatusOr<std::vector<Backup>> BackupJobs::List(const std::string& table) {
  ASSIGN_OR_RETURN(const std::vector<std::string> ids, context_.files.ListIds());
  std::vector<Backup> backups;
  for (const std::string& id : ids) {
    const auto job = jobs_.find(id);
    absl::StatusOr<v1::Manifest> manifest =
        job != jobs_.end() ? job->second.capture->manifest() : context_.files.ReadManifest(id);
    if (absl::IsNotFound(manifest.status())) continue;
    if (absl::IsDataLoss(manifest.status())) {
      v1::Manifest unreadable;
      unreadable.mutable_backup()->set_id(id);
      unreadable.mutable_backup()->set_state(Backup::STATE_FAILED);
      unreadable.mutable_backup()->set_failure(std::string(manifest.status().message()));
      manifest = std::move(unreadable);
    }
    RETURN_IF_ERROR(manifest.status());
    if (table.empty() || manifest->backup().table().name() == table)
      backups.push_back(manifest->backup());
  }
  return backups;
}

absl::StatusOr<Backup> BackupJobs::Delete(const Request& request) {
  ASSIGN_OR_RETURN(const v1::Manifest manifest, Find(request.table(), request.backup()));
  if (manifest.backup().continuous() && jobs_.contains(request.backup())) {
    return absl::FailedPreconditionError(
        "This backup belongs to point-in-time recovery; disable that instead");
  }
  jobs_.erase(request.backup());
  RETURN_IF_ERROR(context_.files.Remove(request.backup()));
  ReconcileTables();
  return manifest.backup();
}

std::vector<BackupJobs::Job*> BackupJobs::ContinuousJobsOf(uint64_t table) {
  std::vector<Job*> found;
  for (auto& [id, job] : jobs_) {
    if (job.capture->backup().continuous() && job.capture->backup().table().id() == table)
      found.push_back(&job);
  }
  return found;
}

absl::Status BackupJobs::SetContinuous(const Request& request) {
  if (request.retention_days() > kRetentionDaysMax)
    return absl::InvalidArgumentError("The recovery period must be 1 to 35 days");
  const uint32_t days =
      request.retention_days() == 0 ? kRetentionDaysMax : request.retention_days();
  ASSIGN_OR_RETURN(Table table, context_.catalog.Describe(request.table()));
  const std::vector<Job*> running = ContinuousJobsOf(table.id());
  if (request.enable() && running.empty()) {
    Backup wanted;
    wanted.set_name(table.name());
    wanted.set_continuous(true);
    wanted.set_retention_days(days);
    return Start(std::move(table), std::move(wanted), 0).status();
  }
  if (request.enable()) {
    for (Job* job : running) {
      job->capture->mutable_backup().set_retention_days(days);
      RETURN_IF_ERROR(context_.files.WriteManifest(job->capture->manifest()));
    }
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const std::vector<Backup> backups, List(table.name()));
  for (const Backup& backup : backups) {
    if (!backup.continuous() || backup.table().id() != table.id() ||
        backup.table().created_ms() != table.created_ms())
      continue;
    RETURN_IF_ERROR(context_.files.Remove(backup.id()));
    jobs_.erase(backup.id());
  }
  return absl::OkStatus();
}

// A caller then sees the changes of the last minute too.
void BackupJobs::CatchUp(const std::string& table) {
  for (auto& [id, job] : jobs_) {
    const Backup& backup = job.capture->backup();
    if (!backup.continuous() || !backup.recording() || backup.table().name() != table) continue;
    int steps = 0;
    while (++steps < kCatchUpStepsMax && Step(job)) {
    }
  }
}

absl::StatusOr<std::vector<Backup>> BackupJobs::DescribeContinuous(const std::string& table) {
  ASSIGN_OR_RETURN(const Table described, context_.catalog.Describe(table));
  const std::vector<Job*> running = ContinuousJobsOf(described.id());
  if (running.empty()) return std::vector<Backup>();
  CatchUp(table);
  Backup window = running.back()->capture->backup();
  window.set_latest_us(std::max(window.latest_us(), window.time_us()));
  ASSIGN_OR_RETURN(const std::vector<Backup> backups, List(table));
  for (auto older = backups.rbegin(); older != backups.rend(); ++older) {
    if (!IsRestorableAtTimes(*older) || older->table().created_ms() != described.created_ms())
      continue;
    if (older->latest_us() < window.time_us()) break;  // a gap
    window.set_time_us(std::min(window.time_us(), older->time_us()));
    window.set_latest_us(std::max(window.latest_us(), older->latest_us()));
  }
  window.set_time_us(EarliestMicros(window, context_.clock.WallMicros()));
  return std::vector<Backup>{std::move(window)};
}

// A name can stand for several tables: clusters share locations, and tables are created again.
absl::StatusOr<std::vector<Backup>> BackupJobs::HistoryOf(const std::string& table,
                                                          int64_t time_us) {
  const absl::StatusOr<Table> current = context_.catalog.Describe(table);
  if (!current.ok() && !absl::IsNotFound(current.status())) return current.status();
  const bool exists = current.ok() && current->restore().empty();
  const bool means_current = exists && (time_us == 0 || time_us / 1000 >= current->created_ms());
  ASSIGN_OR_RETURN(const std::vector<Backup> backups, List(table));
  std::map<uint64_t, std::vector<Backup>> by_cluster;
  for (const Backup& backup : backups) {
    if (!IsRestorableAtTimes(backup) || (means_current && backup.table().id() != current->id()))
      continue;
    ASSIGN_OR_RETURN(const v1::Manifest manifest, Find(table, backup.id()));
    by_cluster[manifest.formation()].push_back(backup);
  }
  uint64_t formation = 0;
  context_.router.ReadMap(
      [&formation](const client::ClusterMap& map) { formation = map.formation(); });
  if (exists || by_cluster.empty() || by_cluster.contains(formation)) return by_cluster[formation];
  if (by_cluster.size() == 1) return by_cluster.begin()->second;
  return absl::FailedPreconditionError(
      absl::StrCat("Several other clusters have recorded a table '", table,
                   "'; restore one of them by the ARN that `ringctl backup list` shows"));
}

absl::StatusOr<v1::Manifest> BackupJobs::FindAtTime(const std::string& table, int64_t time_us) {
  if (table.empty()) return absl::InvalidArgumentError("A restore needs a source table");
  CatchUp(table);
  ASSIGN_OR_RETURN(const std::vector<Backup> backups, HistoryOf(table, time_us));
  if (backups.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat("Point in time recovery is not enabled for table '", table,
                     "', or its first scan is not complete"));
  }
  if (time_us == 0) return Find(table, std::ranges::max(backups, {}, &Backup::latest_us).id());
  for (auto backup = backups.rbegin(); backup != backups.rend(); ++backup) {
    if (backup->time_us() <= time_us && time_us <= backup->latest_us())
      return Find(table, backup->id());
  }
  return absl::InvalidArgumentError(
      absl::StrCat("Restore time is outside the restorable times of table '", table,
                   "'; `ringctl backup list` shows them"));
}

bool BackupJobs::Step(Job& job) {
  const Instant began = context_.clock.Now();
  const absl::StatusOr<bool> caught_up = job.capture->Step();
  Backup& backup = job.capture->mutable_backup();
  const Instant now = context_.clock.Now();
  if (caught_up.ok() && !job.capture->manifest().is_scanned())
    context_.router.Pause(std::min(kScanRestFactor * WaiterElapsed(began, now), kScanRestMax));
  job.due = now;
  if (caught_up.ok()) {
    job.failing_since.reset();
    backup.clear_failure();
    if (backup.continuous() && !backup.recording()) RestartIfTableExists(backup);
    const bool rests = *caught_up && backup.state() == Backup::STATE_AVAILABLE;
    job.pause = rests ? kArchivePeriod : *caught_up ? kRetryPause : Duration(0);
    return !*caught_up;
  }
  if (!job.failing_since.has_value()) {
    LogWarning("backup ", backup.id(), " of table ", backup.table().name(), ": ",
               caught_up.status().message());
    job.failing_since = now;
  }
  job.pause = kRetryPause;
  backup.set_failure(std::string(caught_up.status().message()));
  if (absl::IsDataLoss(caught_up.status()) ||
      (!backup.continuous() && WaiterElapsed(*job.failing_since, now) > kFailingMax)) {
    context_.on_failure(absl::StrCat("backup ", backup.id(), " of table ", backup.table().name(),
                                     " has failed: ", backup.failure()));
    if (backup.state() == Backup::STATE_CREATING) backup.set_state(Backup::STATE_FAILED);
    backup.set_recording(false);
    context_.files.WriteManifest(job.capture->manifest()).IgnoreError();
    if (backup.continuous()) interrupted_.push_back(backup);
  }
  return false;
}

bool BackupJobs::Advance() {
  bool has_more = false;
  for (auto& [id, job] : jobs_) {
    if (job.capture->backup().recording() &&
        WaiterElapsed(job.due, context_.clock.Now()) >= job.pause)
      has_more |= Step(job);
  }
  std::erase_if(jobs_, [](const auto& job) { return !job.second.capture->backup().recording(); });
  std::erase_if(interrupted_, [this](const Backup& backup) { return Restart(backup); });
  if (!maintained_.has_value() ||
      WaiterElapsed(*maintained_, context_.clock.Now()) >= kMaintainPeriod) {
    maintained_ = context_.clock.Now();
    absl::Status status = RenewContinuous();
    status.Update(RemoveExpired());
    if (!status.ok()) LogWarning("maintaining continuous backups: ", status.message());
  }
  ReconcileTables();
  return has_more;
}

// Starts a new scan for a continuous backup. Returns false if that has to be tried again.
bool BackupJobs::Restart(const Backup& backup) {
  Backup wanted;
  wanted.set_name(backup.name());
  wanted.set_continuous(true);
  wanted.set_retention_days(backup.retention_days());
  const absl::Status started = Start(backup.table(), std::move(wanted), 0).status();
  return started.ok() || absl::IsNotFound(started);
}

// The old backup records until the new one can restore a moment that it holds too.
absl::Status BackupJobs::RenewContinuous() {
  std::vector<Backup> old;
  for (auto& [id, job] : jobs_) {
    Backup& backup = job.capture->mutable_backup();
    if (!IsRestorableAtTimes(backup)) continue;
    const Backup& newest = ContinuousJobsOf(backup.table().id()).back()->capture->backup();
    if (newest.id() == id) {
      if (context_.clock.WallMicros() - backup.time_us() > kRescanMicros) old.push_back(backup);
    } else if (IsRestorableAtTimes(newest) && backup.latest_us() >= newest.time_us()) {
      backup.set_recording(false);
      RETURN_IF_ERROR(context_.files.WriteManifest(job.capture->manifest()));
    }
  }
  for (const Backup& backup : old) Restart(backup);
  return absl::OkStatus();
}

absl::Status BackupJobs::RemoveExpired() {
  ASSIGN_OR_RETURN(const std::vector<Backup> backups, List(""));
  for (const Backup& backup : backups) {
    const int64_t age_us =
        context_.clock.WallMicros() - std::max(backup.latest_us(), backup.time_us());
    if (!backup.continuous() || backup.recording() ||
        age_us <= backup.retention_days() * kDayMicros)
      continue;
    RETURN_IF_ERROR(context_.files.Remove(backup.id()));
  }
  return absl::OkStatus();
}

// A failed update is repeated with the next call, because the map still shows the difference.
void BackupJobs::ReconcileTables() {
  std::vector<Table> tables;
  context_.router.ReadMap([&tables](const client::ClusterMap& map) {
    for (const auto& [id, table] : map.tables()) {
      const Table& description = table->description;
      if (description.state() == coordinator::v1::TABLE_STATE_ACTIVE &&
          (HasArchive(description) || description.backing_up()))
        tables.push_back(description);
    }
  });
  for (const Table& table : tables) {
    bool records = false;
    bool pins = false;
    for (auto& [id, job] : jobs_) {
      Backup& backup = job.capture->mutable_backup();
      if (backup.table().id() != table.id()) continue;
      records = true;
      pins |= !backup.continuous();
      // A restore to any time uses the newest indexes and settings, as in DynamoDB.
      if (backup.continuous() && table.revision() >= backup.table().revision() &&
          table.schema().archive().id() == backup.table().schema().archive().id()) {
        *backup.mutable_table() = table;
      }
    }
    coordinator::v1::UpdateTableRequest update;
    if (!records) update.set_archive(false);
    if (!pins && table.backing_up()) update.set_backing_up(false);
    if (update.ByteSizeLong() > 0) context_.catalog.Update(table, update).IgnoreError();
  }
}

Duration BackupJobs::Lag() const {
  int64_t lag_us = 0;
  for (const auto& [id, job] : jobs_) {
    const Backup& backup = job.capture->backup();
    if (IsRestorableAtTimes(backup))
      lag_us = std::max(lag_us, context_.clock.WallMicros() - backup.latest_us());
  }
  return std::chrono::microseconds(lag_us);
}

}  // namespace ringleader::backup
