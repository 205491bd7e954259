// JobStore holds the job runner's records during one term of metadata leadership: the jobs, the
// cluster's known backups and the backup location. Nothing else writes them during the term, so the
// store reads them once and then follows its own commits.
//
// Thread-safe. Commit blocks, and holds no lock meanwhile.
#ifndef RINGLEADER_JOBS_STEPS_JOB_STORE_H_
#define RINGLEADER_JOBS_STEPS_JOB_STORE_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/mutex.h"
#include "jobs/steps/catalog_client.h"
#include "ringleader/backup/v1/job.pb.h"

namespace ringleader::backup {

using coordinator::v1::JobInfo;

struct StoredJob {
  v1::Job job;
  uint64_t revision = 0;  // 0: it is not stored yet
};
using JobPtr = std::shared_ptr<const StoredJob>;

inline bool HasEnded(const JobInfo& info) {
  return info.state() != JobInfo::STATE_RUNNING && info.state() != JobInfo::STATE_STOPPING;
}

// Everything in a change happens, or nothing does.
struct JobStoreChange {
  std::vector<StoredJob> jobs = {};  // each with the revision that it replaces
  std::vector<JobPtr> removed_jobs = {};
  std::map<std::string, std::optional<v1::KnownBackup>> backups = {};  // nothing removes one
  std::optional<v1::KnownLocation> location = {};
  coordinator::v1::ChangeJobs other = {};  // without records of the kinds above
};

class JobStore {
 public:
  // `on_commit` is called after each commit that has changed a job or a backup.
  JobStore(CatalogClient& catalog, std::function<void()> on_commit)
      : catalog_(catalog), on_commit_(std::move(on_commit)) {}

  // Takes the stored records. Returns DATA_LOSS if one cannot be read.
  absl::Status Load(const std::vector<coordinator::v1::JobRecord>& records);
  // Returns ABORTED if a record has been changed by another thread.
  absl::StatusOr<ChangeResult> Commit(JobStoreChange change);

  // Makes the lanes look at their jobs, as a commit does.
  void Wake() { on_commit_(); }

  // Returns the jobs in the order of their ids, which begin with their creation times.
  std::vector<JobPtr> Jobs() const;
  // These return null if there is no such job.
  JobPtr Find(const std::string& id) const;
  JobPtr FindIf(absl::FunctionRef<bool(const v1::Job&)> matches) const;
  // Returns the history of the table, unless it has ended.
  JobPtr FindHistory(uint64_t table) const;

  std::map<std::string, v1::KnownBackup> Backups() const;
  std::optional<v1::KnownBackup> FindBackup(const std::string& id) const;
  // Returns the location that has this cluster's marker.
  std::optional<v1::KnownLocation> location() const;

 private:
  absl::Status Take(const coordinator::v1::JobRecord& record, uint64_t revision)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  CatalogClient& catalog_;
  const std::function<void()> on_commit_;
  mutable Mutex mutex_;
  std::map<std::string, JobPtr> jobs_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, v1::KnownBackup> backups_ ABSL_GUARDED_BY(mutex_);
  std::optional<v1::KnownLocation> location_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, uint64_t> revisions_ ABSL_GUARDED_BY(mutex_);  // by key
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_STEPS_JOB_STORE_H_
