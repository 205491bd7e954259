// Loader writes the items that a backup holds for one moment into a table that is being restored.
// It loads the scanned items, applies the changes up to that moment, and then undoes, newest first,
// the later changes that the scan may have seen. Repeating its last steps gives the same table, so
// it can resume from any checkpoint. It holds a few files in memory. Methods block.
#ifndef RINGLEADER_JOBS_BACKUP_LOADER_H_
#define RINGLEADER_JOBS_BACKUP_LOADER_H_

#include <cstdint>
#include <vector>

#include "jobs/backup/job_context.h"

namespace ringleader::backup {

// The table that a restore or an import fills.
struct LoadTarget {
  uint64_t table = 0;
  uint64_t fence = 0;  // its schema version
  model::TableSchema schema = {};
};

// The size of one call of WriteAll. A log entry has a high fixed cost, so each partition should get
// hundreds of writes.
inline constexpr size_t kLoadWritesMax = 20'000;

// Executes the writes in any order, and returns responses that are successes or refusals of an
// invalid item. UNKNOWN: a write may still arrive later, so the table must be fenced again.
absl::StatusOr<std::vector<data::v1::Response>> WriteAll(BlockingRouter& router,
                                                         const LoadTarget& target,
                                                         std::vector<data::v1::Request> writes);

// LoadSource is the origin of the items of a restore or an import.
class LoadSource {
 public:
  virtual ~LoadSource() = default;

  // Writes a bounded number of items, and returns true once all are written. After DATA_LOSS the
  // source cannot be read. After another error the step can be repeated.
  virtual absl::StatusOr<bool> Step(const LoadTarget& target) = 0;
  // Records the progress in the job, from which a new object resumes.
  virtual void Save(v1::Job& job) const = 0;
  // Returns a number from 0 to 1.
  virtual double progress() const = 0;
};

class Loader : public LoadSource {
 public:
  // The time in `load` must lie between the backup's time and its latest time.
  Loader(const JobContext& context, v1::Manifest manifest, const v1::Load& load);

  absl::StatusOr<bool> Step(const LoadTarget& target) override;
  void Save(v1::Job& job) const override;
  double progress() const override;

 private:
  struct Source {
    int file = 0;
    bool undoes = false;
  };

  bool HasScannedItems(size_t source) const;
  absl::Status ReadFiles();
  absl::Status ReadNextFile();
  void AddWrite(const std::string& key, std::string item);

  const JobContext& context_;
  const v1::Manifest manifest_;
  const int64_t time_us_;
  int files_ = 0;  // of the manifest that count; a history may have grown since the restore began
  uint32_t files_hash_ = 0;
  std::vector<Source> sources_;
  size_t next_source_ = 0;
  size_t finished_sources_ = 0;
  std::vector<data::v1::Request> writes_;  // of the current files; each is for another item
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_LOADER_H_
