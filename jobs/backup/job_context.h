// The objects that the jobs of one term use. They outlive the jobs.
#ifndef RINGLEADER_JOBS_BACKUP_JOB_CONTEXT_H_
#define RINGLEADER_JOBS_BACKUP_JOB_CONTEXT_H_

#include <cstddef>
#include <string>

#include "common/aws/aws_client.h"
#include "jobs/backup/backup_files.h"
#include "jobs/backup/backup_location.h"
#include "jobs/steps/blocking_router.h"
#include "jobs/steps/job.h"

namespace ringleader::backup {

// Periods and sizes. The simulator shortens them.
struct JobLimits {
  Duration archive_period = std::chrono::seconds(60);  // between the passes of a history
  // A history starts again with a new scan after this time, which bounds the work of a restore.
  Duration rescan_after = std::chrono::hours(7 * 24);
  Duration checkpoint_period = std::chrono::seconds(5);  // of scans and loads
  Duration verify_period = std::chrono::seconds(45);
  // Between the renewals of the location's token. A new process may watch it a quarter longer.
  Duration token_period = std::chrono::seconds(10);
  // Bounds the average traffic of verification, for which a bucket's owner may pay. 0: no reading.
  uint64_t verified_bytes_per_second = 32 << 10;
  int verify_days_max = 7;  // every file is read this often, whatever the rate; 0: no such limit
  Duration day = std::chrono::hours(24);  // the unit of retention
  size_t file_bytes = 4 << 20;
  // A page occupies an applier, for which the requests of other partitions wait.
  uint32_t page_items = 256;
  // A scan has one segment for each node that leads a partition, up to this number.
  size_t scan_segments_max = 8;
  // A snapshot ends when its reader has not called for this long.
  Duration snapshot_lease = std::chrono::seconds(30);
  uint32_t snapshot_page_items = 0;  // 0: a full page, as in a client's scan
  // A trigger that reads more is divided among the coordinators.
  double busy_records_per_s = 1000;
};

class BackupCatalog;

struct JobContext {
  const JobLimits& limits;
  Clock& clock;
  Waits& waits;
  BlockingRouter& router;
  CatalogClient& catalog;
  JobStore& job_store;
  JobMonitor& monitor;
  BackupLocation& location;
  BackupFiles& files;
  BackupCatalog& backups;
  AwsClient* s3 = nullptr;  // null: no S3 server is configured
  uint64_t formation = 0;
};

inline int64_t MicrosOf(Duration duration) { return duration / std::chrono::microseconds(1); }

// Returns the record of a new job. Its id is made of the time and `random`.
inline v1::Job NewJob(JobInfo::Kind kind, const std::string& table, int64_t now_us,
                      uint64_t random) {
  v1::Job job;
  JobInfo& info = *job.mutable_info();
  info.set_id(BackupId(now_us, random));
  info.set_kind(kind);
  info.set_table(table);
  info.set_created_us(now_us);
  info.set_progress_us(now_us);
  return job;
}

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_JOB_CONTEXT_H_
