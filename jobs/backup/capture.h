// Capture writes one backup: a scan of the table, and the records of its archive stream from before
// the scan began (docs/internals/backup.md). A continuous backup keeps adding records.
//
// Its whole state is the manifest, so another coordinator can continue from the stored one. Methods
// block.
#ifndef RINGLEADER_JOBS_BACKUP_CAPTURE_H_
#define RINGLEADER_JOBS_BACKUP_CAPTURE_H_

#include <cstdint>
#include <optional>
#include <utility>

#include "jobs/backup/backup_files.h"
#include "jobs/runner/blocking_router.h"

namespace ringleader::backup {

// Fixes the backup's time and returns its first manifest, without an id. Every partition must have
// applied the definition `table`, whose archive is enabled. Writes that were acknowledged before
// the call belong to the backup, and writes that begin after it do not.
absl::StatusOr<v1::Manifest> BeginCapture(BlockingRouter& router,
                                          const coordinator::v1::Table& table);

class Capture {
 public:
  // `writer` is a random number that keeps this object's files apart from those of a deposed
  // leader.
  Capture(BlockingRouter& router, BackupFiles& files, v1::Manifest manifest, uint64_t writer)
      : router_(router), files_(files), manifest_(std::move(manifest)), writer_(writer) {}

  // Writes at most one data file. Returns true if it has caught up with the table and has stored
  // the manifest. After DATA_LOSS the backup cannot continue; after another error the step can be
  // repeated.
  absl::StatusOr<bool> Step();

  const v1::Manifest& manifest() const { return manifest_; }
  const coordinator::v1::Backup& backup() const { return manifest_.backup(); }
  coordinator::v1::Backup& mutable_backup() { return *manifest_.mutable_backup(); }

 private:
  // One reading of all shards to their ends.
  struct Pass {
    int shard = 0;
    int64_t complete_us = INT64_MAX;
    bool are_closed = true;
  };

  absl::Status CheckNotRecovered();
  absl::Status ScanStep();
  absl::Status NoteScanEnds();
  absl::StatusOr<bool> ChangesStep();
  absl::Status EndPass(const Pass& pass);

  BlockingRouter& router_;
  BackupFiles& files_;
  v1::Manifest manifest_;
  const uint64_t writer_;
  std::optional<Pass> pass_;
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_CAPTURE_H_
