// Capture writes one backup: a scan of the table, and the records of its archive stream from before
// the scan began (jobs/backup.md). A continuous backup keeps adding records in passes.
//
// Its whole state is the manifest, so another coordinator can continue from the committed one.
// Methods block.
#ifndef RINGLEADER_JOBS_BACKUP_CAPTURE_H_
#define RINGLEADER_JOBS_BACKUP_CAPTURE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "jobs/backup/archive_reader.h"
#include "jobs/backup/clock_setback.h"
#include "jobs/backup/job_context.h"

namespace ringleader::backup {

// Marks a span of inexact times that has not ended.
inline constexpr int64_t kOpenSpanEnd = INT64_MAX;

// Fixes one moment for all tables and returns their first manifests, without ids. Every partition
// must have applied the definitions, whose archives are enabled. Writes that were acknowledged
// before the call belong to the backups, and writes that begin after it do not.
absl::StatusOr<std::vector<v1::Manifest>> BeginCaptures(
    const JobContext& context, const std::vector<coordinator::v1::Table>& tables);

// Returns DATA_LOSS if the partition of a shard was recovered since its epoch was noted, and
// otherwise notes the current one. The view must have the partitions.
absl::Status CheckNotRecovered(const ClusterView& view, Shards& shards);

class Capture {
 public:
  // `stored_as` names the committed manifest, which is `manifest`.
  Capture(const JobContext& context, v1::Manifest manifest, std::string stored_as);
  // Returns DATA_LOSS if the manifest is missing or cannot be read. An empty name is the highest.
  static absl::StatusOr<std::unique_ptr<Capture>> Open(const JobContext& context,
                                                       const std::string& id, std::string name);

  // Writes at most one data file. Returns true if it has ended a pass, which holds every write that
  // was acknowledged before the pass began. After DATA_LOSS the backup cannot continue; after
  // another error the step can be repeated.
  absl::StatusOr<bool> Step();
  bool is_in_pass() const { return pass_.has_value(); }
  bool is_checkpoint_due() const;

  // Stores the manifest. The caller commits the position, and then calls Committed.
  absl::StatusOr<v1::CapturePosition> Store();
  void Committed(const v1::CapturePosition& position);

  const coordinator::v1::Backup& backup() const { return manifest_.backup(); }
  coordinator::v1::Backup& mutable_backup() { return *manifest_.mutable_backup(); }

 private:
  // One reading of all shards up to the ends that they had after a moment.
  struct Pass {
    int64_t moment_us = 0;
    ShardEnds ends;
    int shard = 0;
    bool is_inexact = false;  // the times of its records may differ from the time of day
    Instant clocks_read = {};
    std::optional<ClockSetback> setback = {};
  };

  absl::Status ScanStep();
  absl::Status BeginPass();
  absl::Status CopyChanges();
  absl::Status ObserveClocks(ClockSetback& setback, const Instant& suspected);
  absl::Status EndPass();
  void NoteExactness(const Pass& pass, int64_t latest_us);

  const JobContext& context_;
  v1::Manifest manifest_;
  ArchiveReader archive_;
  std::string stored_as_;
  Instant stored_at_;
  std::optional<Pass> pass_;
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_CAPTURE_H_
