// BackupJobs creates, continues, lists and deletes the backups of one location during one term of
// metadata leadership. It keeps a table's archive enabled exactly while a backup records it.
//
// Threads: the backup service's own. Methods block.
#ifndef RINGLEADER_JOBS_BACKUP_BACKUP_JOBS_H_
#define RINGLEADER_JOBS_BACKUP_BACKUP_JOBS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/env/clock.h"
#include "common/env/random.h"
#include "jobs/backup/capture.h"
#include "jobs/runner/catalog_client.h"

namespace ringleader::backup {

// The objects that the jobs of the backup service use. They outlive the jobs.
struct JobContext {
  BlockingRouter& router;
  CatalogClient& catalog;
  BackupFiles& files;
  Clock& clock;
  Random& random;
  std::function<void(const std::string&)> on_failure;  // a backup or restore was given up
};

class BackupJobs {
 public:
  using Backup = coordinator::v1::Backup;
  using Request = coordinator::v1::BackupRequest;

  explicit BackupJobs(JobContext context) : context_(std::move(context)) {}

  // Continues the unfinished backups of this cluster. It must succeed before any other method is
  // called.
  absl::Status Load();
  // Advances each backup that is due by one step. Returns true if more work is ready.
  bool Advance();

  absl::StatusOr<Backup> Create(const Request& request);
  // Returns NOT_FOUND unless the backup exists and is one of `table`.
  absl::StatusOr<v1::Manifest> Find(const std::string& table, const std::string& id);
  // An empty name selects all tables. A backup whose manifest cannot be read is listed as failed.
  absl::StatusOr<std::vector<Backup>> List(const std::string& table);
  absl::StatusOr<Backup> Delete(const Request& request);
  absl::Status SetContinuous(const Request& request);
  // Returns the window of point-in-time recovery, or nothing if it is disabled.
  absl::StatusOr<std::vector<Backup>> DescribeContinuous(const std::string& table);
  // Returns the continuous backup that holds `table` at `time_us`, or the latest one for 0.
  absl::StatusOr<v1::Manifest> FindAtTime(const std::string& table, int64_t time_us);
  // Returns how far the continuous backup that lags most is behind.
  Duration Lag() const;

 private:
  struct Job {
    std::unique_ptr<Capture> capture;
    Instant due;  // when it last caught up or failed
    Duration pause{0};
    std::optional<Instant> failing_since = {};
  };

  absl::StatusOr<Backup> Start(CatalogClient::Table table, Backup wanted, uint64_t request_id);
  void Adopt(v1::Manifest manifest);
  // Returns true if the job has more work at once.
  bool Step(Job& job);
  bool Restart(const Backup& backup);
  void RestartIfTableExists(const Backup& backup);
  void ReportMissingBackups();
  void CatchUp(const std::string& table);
  // Returns the continuous backups of the table that the name means at `time_us`, oldest first.
  absl::StatusOr<std::vector<Backup>> HistoryOf(const std::string& table, int64_t time_us);
  void ReconcileTables();
  absl::Status RenewContinuous();
  absl::Status RemoveExpired();
  std::vector<Job*> ContinuousJobsOf(uint64_t table);

  const JobContext context_;
  std::map<std::string, Job> jobs_;  // of the backups that record, by id and so by age
  std::vector<Backup> interrupted_;  // continuous backups that need a new scan
  std::optional<Instant> maintained_;
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_BACKUP_JOBS_H_
