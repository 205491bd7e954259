#include "jobs/backup/backup_catalog.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "jobs/backup/backup_location.h"
#include "jobs/backup/restorable_times.h"
#include "model/item_codec.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::Backup;

// A smaller location is read afresh for every listing.
constexpr size_t kCachedAboveBackups = 50;

const v1::CapturePosition* PositionOf(const v1::Job& job, const std::string& id) {
  const auto found = std::ranges::find(job.captures(), id, &v1::CapturePosition::backup);
  return found == job.captures().end() ? nullptr : &*found;
}

absl::Status NoSuchBackup(const std::string& id) {
  return absl::NotFoundError(absl::StrCat("Backup not found: ", id.substr(0, 64)));
}

void MarkFailed(Backup& backup, absl::string_view cause) {
  backup.set_state(Backup::STATE_FAILED);
  backup.set_failure(model::Readable(cause));
  backup.clear_latest_us();
}

}  // namespace

int64_t IntactWithout(const v1::Manifest::File& file) {
  return file.has_changes() && !file.overlaps_scan() ? file.first_us() - 1 : 0;
}

v1::KnownBackup IntactBackup(const Backup& backup) {
  v1::KnownBackup known;
  known.set_table(backup.table().name());
  return known;
}

JobPtr BackupCatalog::WriterOf(const std::string& id) const {
  return job_store_.FindIf([&id](const v1::Job& job) { return PositionOf(job, id) != nullptr; });
}

// The writer deletes a manifest once it has committed the next one.
absl::StatusOr<v1::Manifest> BackupCatalog::ReadCommitted(const std::string& id) {
  for (JobPtr writer = WriterOf(id);;) {
    std::string name = writer == nullptr ? "" : PositionOf(writer->job, id)->manifest();
    absl::StatusOr<v1::Manifest> manifest = files_.ReadManifest(id, name);
    if (manifest.ok()) manifest->mutable_backup()->set_formation(manifest->formation());
    const JobPtr before = std::exchange(writer, WriterOf(id));
    if (writer == before || !absl::IsNotFound(manifest.status())) return manifest;
  }
}

absl::StatusOr<v1::Manifest> BackupCatalog::ReadStored(const std::string& id) {
  if (!IsBackupId(id)) return NoSuchBackup(id);
  absl::StatusOr<v1::Manifest> manifest = ReadCommitted(id);
  ASSIGN_OR_RETURN(const auto deleted, files_.ListDeleted());
  if (deleted.contains(id)) return NoSuchBackup(id);
  if (absl::IsNotFound(manifest.status()) && job_store_.FindBackup(id).has_value())
    return absl::DataLossError(absl::StrCat("the manifest of backup ", id, " is missing"));
  return manifest;
}

bool BackupCatalog::LacksWriter(const Backup& backup) const {
  if (backup.formation() != formation_ || !backup.recording() || WriterOf(backup.id()) != nullptr)
    return false;
  const JobPtr job = job_store_.Find(backup.part_of().empty() ? backup.id() : backup.part_of());
  return job == nullptr || job->job.info().state() != JobInfo::STATE_RUNNING;
}

// The job may have succeeded since `manifest` was read. Only a manifest that is read after the
// job's end shows an interruption.
absl::Status BackupCatalog::MarkIfInterrupted(const std::string& id, v1::Manifest& manifest) {
  if (!LacksWriter(manifest.backup())) return absl::OkStatus();
  ASSIGN_OR_RETURN(manifest, ReadCommitted(id));
  Backup& backup = *manifest.mutable_backup();
  if (!LacksWriter(backup)) return absl::OkStatus();
  backup.set_recording(false);
  backup.set_failure("its recording was interrupted");
  if (backup.state() == Backup::STATE_CREATING) backup.set_state(Backup::STATE_FAILED);
  return absl::OkStatus();
}

void BackupCatalog::Correct(Backup& backup, const BackupKeys& keys) const {
  const std::optional<v1::KnownBackup> known = job_store_.FindBackup(backup.id());
  if (known.has_value() && !known->problem().empty() && !MUTANT("damage-not-shown")) {
    const bool has_intact_part = backup.continuous() && known->intact_us() >= backup.time_us() &&
                                 backup.state() == Backup::STATE_AVAILABLE;
    if (!has_intact_part) return MarkFailed(backup, known->problem());
    backup.set_failure(known->problem());
    backup.set_latest_us(std::min(backup.latest_us(), known->intact_us()));
  }
  for (const uint32_t key : backup.keys()) {
    if (!keys.Has(key)) return MarkFailed(backup, MissingKey("the backup", key).message());
  }
}

absl::StatusOr<v1::Manifest> BackupCatalog::Find(const std::string& id) {
  ASSIGN_OR_RETURN(v1::Manifest manifest, ReadStored(id));
  RETURN_IF_ERROR(MarkIfInterrupted(id, manifest));
  ASSIGN_OR_RETURN(const BackupKeys keys, files_.Keys());
  Backup& backup = *manifest.mutable_backup();
  Correct(backup, keys);
  for (const v1::Manifest::Member& member : manifest.members()) {
    const std::optional<v1::KnownBackup> known = job_store_.FindBackup(member.backup());
    if (known.has_value() && !known->problem().empty()) MarkFailed(backup, known->problem());
  }
  return manifest;
}

absl::StatusOr<Backup> BackupCatalog::Summarize(const std::string& id, bool uses_cache) {
  if (uses_cache) {
    MutexLock lock(mutex_);
    if (const auto found = finished_.find(id); found != finished_.end()) return found->second;
  }
  ASSIGN_OR_RETURN(v1::Manifest manifest, ReadCommitted(id));
  if (uses_cache && !manifest.backup().recording()) {
    MutexLock lock(mutex_);
    finished_[id] = manifest.backup();
  }
  RETURN_IF_ERROR(MarkIfInterrupted(id, manifest));
  return manifest.backup();
}

absl::StatusOr<std::vector<Backup>> BackupCatalog::List() {
  const std::map<std::string, v1::KnownBackup> known = job_store_.Backups();
  ASSIGN_OR_RETURN(const std::vector<std::string> folders, files_.ListIds());
  ASSIGN_OR_RETURN(const auto deleted, files_.ListDeleted());
  ASSIGN_OR_RETURN(const BackupKeys keys, files_.Keys());
  std::set<std::string> ids(folders.begin(), folders.end());
  {
    MutexLock lock(mutex_);
    std::erase_if(finished_, [&ids](const auto& each) { return !ids.contains(each.first); });
  }
  for (const auto& [id, condition] : known) ids.insert(id);
  std::vector<Backup> backups;
  std::map<std::string, std::string> member_problems;  // by cluster backup
  std::set<std::string> members;
  for (const std::string& id : ids) {
    if (deleted.contains(id)) continue;
    absl::StatusOr<Backup> backup = Summarize(id, ids.size() > kCachedAboveBackups);
    const std::optional<v1::KnownBackup> own = job_store_.FindBackup(id);
    const bool is_missing = absl::IsNotFound(backup.status());
    if (is_missing && !own.has_value()) continue;
    if (is_missing || absl::IsDataLoss(backup.status())) {
      Backup& unreadable = backups.emplace_back();
      unreadable.set_id(id);
      unreadable.set_formation(own.has_value() ? formation_ : 0);
      unreadable.mutable_table()->set_name(own.has_value() ? own->table() : "");
      MarkFailed(unreadable, is_missing ? "its manifest is missing" : backup.status().message());
      continue;
    }
    RETURN_IF_ERROR(backup.status());
    Correct(*backup, keys);
    if (!backup->part_of().empty()) members.insert(id);
    if (backup->state() == Backup::STATE_FAILED)
      member_problems[backup->part_of()] = backup->failure();
    backups.push_back(*std::move(backup));
  }
  for (Backup& backup : backups) {
    if (const auto problem = member_problems.find(backup.id()); problem != member_problems.end())
      MarkFailed(backup, problem->second);
    if (!backup.whole_cluster() || backup.state() != Backup::STATE_AVAILABLE) continue;
    const absl::StatusOr<v1::Manifest> whole = ReadCommitted(backup.id());
    if (absl::IsNotFound(whole.status()) || absl::IsDataLoss(whole.status())) {
      MarkFailed(backup, whole.status().message());
      continue;
    }
    RETURN_IF_ERROR(whole.status());
    for (const v1::Manifest::Member& member : whole->members()) {
      // A member may have been written since the folders were listed.
      if (!members.contains(member.backup()) && !ReadStored(member.backup()).ok())
        MarkFailed(backup, "the manifest of table " + member.table() + " is missing or unreadable");
    }
  }
  EndHistoriesAtSuccessors(backups);
  return backups;
}

absl::StatusOr<std::vector<Backup>> BackupCatalog::ListContinuous(const std::string& table) {
  ASSIGN_OR_RETURN(std::vector<Backup> backups, List());
  std::erase_if(backups, [&table](const Backup& backup) {
    return !backup.continuous() || backup.table().name() != table;
  });
  return backups;
}

// The commit proves that this coordinator still leads. If it stops afterwards, the backup is either
// whole, and becomes known again, or marked.
absl::Status BackupCatalog::Delete(const std::string& id) {
  const absl::StatusOr<v1::Manifest> manifest = ReadCommitted(id);
  if (!manifest.ok() && !absl::IsNotFound(manifest.status()) &&
      !absl::IsDataLoss(manifest.status()))
    return manifest.status();
  std::vector<std::string> ids = {id};
  for (int i = 0; manifest.ok() && i < manifest->members_size(); ++i)
    ids.push_back(manifest->members(i).backup());
  JobStoreChange change;
  for (const std::string& each : ids) change.backups[each] = std::nullopt;
  RETURN_IF_ERROR(job_store_.Commit(std::move(change)).status());
  std::erase_if(ids, [](const std::string& each) { return !IsBackupId(each); });
  for (const std::string& each : ids) {
    absl::Status marked = files_.MarkDeleted(each, clock_.WallMicros());
    if (IsLocationFull(marked)) {
      // Only the deletion makes room for its mark. The manifest that names the members goes last.
      for (auto part = ids.rbegin(); part != ids.rend(); ++part)
        RETURN_IF_ERROR(files_.RemoveFolder(*part));
      marked = files_.MarkDeleted(each, clock_.WallMicros());
    }
    if (!IsLocationFull(marked)) RETURN_IF_ERROR(marked);
    RETURN_IF_ERROR(files_.RemoveFolder(each));
  }
  return absl::OkStatus();
}

absl::Status BackupCatalog::SetCondition(const std::string& id, v1::KnownBackup condition) {
  condition.set_problem(model::Readable(condition.problem()));
  const std::optional<v1::KnownBackup> known = job_store_.FindBackup(id);
  if (known.has_value() && known->SerializeAsString() == condition.SerializeAsString())
    return absl::OkStatus();
  if (!condition.problem().empty()) {
    ASSIGN_OR_RETURN(const auto deleted, files_.ListDeleted());
    if (deleted.contains(id)) return absl::OkStatus();
    LogError("backup ", id, " of table ", condition.table(), ": ", condition.problem());
  }
  const absl::Status committed =
      job_store_.Commit({.backups = {{id, std::move(condition)}}}).status();
  return absl::IsAborted(committed) ? absl::UnavailableError(committed.message()) : committed;
}

absl::Status BackupCatalog::ReportBadFile(const v1::Manifest& manifest,
                                          const v1::Manifest::File& file,
                                          absl::string_view problem) {
  v1::KnownBackup condition = IntactBackup(manifest.backup());
  condition.set_problem(std::string(problem));
  condition.set_intact_us(IntactWithout(file));
  condition.set_is_damaged(true);
  const std::optional<v1::KnownBackup> known = job_store_.FindBackup(manifest.backup().id());
  if (known.has_value() && !known->problem().empty() && known->intact_us() < condition.intact_us())
    return absl::OkStatus();
  return SetCondition(manifest.backup().id(), std::move(condition));
}

}  // namespace ringleader::backup
