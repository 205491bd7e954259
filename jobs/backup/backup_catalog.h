// BackupCatalog finds, lists and deletes the backups of one location. It describes a backup of this
// cluster by its committed manifest, and limits it to the part that is known to be intact.
//
// Thread-safe. Methods block.
#ifndef RINGLEADER_JOBS_BACKUP_BACKUP_CATALOG_H_
#define RINGLEADER_JOBS_BACKUP_BACKUP_CATALOG_H_

#include <map>
#include <string>
#include <vector>

#include "jobs/backup/backup_files.h"
#include "jobs/steps/job_monitor.h"

namespace ringleader::backup {

class BackupCatalog {
 public:
  using Backup = coordinator::v1::Backup;

  BackupCatalog(BackupFiles& files, JobStore& job_store, const Clock& clock, uint64_t formation)
      : files_(files), job_store_(job_store), clock_(clock), formation_(formation) {}

  // Returns the manifest as it is stored, or NOT_FOUND.
  absl::StatusOr<v1::Manifest> ReadStored(const std::string& id);
  // Likewise, with the description corrected by the known problems.
  absl::StatusOr<v1::Manifest> Find(const std::string& id);
  // Returns all backups in the order of their ids. One whose manifest is missing or cannot be read
  // is listed as failed.
  absl::StatusOr<std::vector<Backup>> List();
  // Returns the continuous backups of the tables with this name, in all clusters.
  absl::StatusOr<std::vector<Backup>> ListContinuous(const std::string& table);

  // Deletes the backup with its members. It must not be recorded any more.
  absl::Status Delete(const std::string& id);
  // Records that a backup of this cluster has a problem, or with an empty one that it is intact.
  absl::Status SetCondition(const std::string& id, v1::KnownBackup condition);
  // Records that a file of the backup is missing or damaged, whichever cluster wrote it.
  absl::Status ReportBadFile(const v1::Manifest& manifest, const v1::Manifest::File& file,
                             absl::string_view problem);

  // Returns the job that writes the backup, or null.
  JobPtr WriterOf(const std::string& id) const;

 private:
  absl::StatusOr<v1::Manifest> ReadCommitted(const std::string& id);
  absl::StatusOr<Backup> Summarize(const std::string& id, bool uses_cache);
  bool LacksWriter(const Backup& backup) const;
  absl::Status MarkIfInterrupted(const std::string& id, v1::Manifest& manifest);
  void Correct(Backup& backup, const BackupKeys& keys) const;

  BackupFiles& files_;
  JobStore& job_store_;
  const Clock& clock_;
  const uint64_t formation_;
  Mutex mutex_;
  std::map<std::string, Backup> finished_ ABSL_GUARDED_BY(mutex_);  // they no longer change
};

// Returns the latest time that a backup can restore without this file, or 0.
int64_t IntactWithout(const v1::Manifest::File& file);

// Returns the record of a backup that has no known problem.
v1::KnownBackup IntactBackup(const coordinator::v1::Backup& backup);

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_BACKUP_CATALOG_H_
