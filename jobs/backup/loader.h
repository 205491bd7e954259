// Loader writes the items that a backup holds for one moment into an empty table. It loads the
// scanned items, applies the changes up to that moment, and then undoes, newest first, the later
// changes that the scan may have seen. It holds one file in memory. Methods block.
#ifndef RINGLEADER_JOBS_BACKUP_LOADER_H_
#define RINGLEADER_JOBS_BACKUP_LOADER_H_

#include <cstdint>
#include <vector>

#include "jobs/backup/backup_files.h"
#include "jobs/runner/blocking_router.h"

namespace ringleader::backup {

// Returns a request, without an operation, for a write into a table that is being loaded.
data::v1::Request LoadRequest(uint64_t table);
// Succeeds once every partition has the definition of the empty table.
absl::Status CheckLoadable(BlockingRouter& router, uint64_t table);

class Loader {
 public:
  // `time_us` must lie between the backup's time and its latest time.
  Loader(BlockingRouter& router, BackupFiles& files, v1::Manifest manifest, int64_t time_us,
         uint64_t table);

  // Writes a bounded number of items, and returns true once all are written. DATA_LOSS: the backup
  // cannot be restored. UNKNOWN: a write may still arrive later, so the table must be given up.
  // After another error the step can be repeated.
  absl::StatusOr<bool> Step();
  // Returns a number from 0 to 1.
  double progress() const;

 private:
  struct Source {
    int file = 0;
    bool undoes = false;
  };

  absl::Status ReadNextFile();
  void AddWrite(const std::string& key, std::string item);

  BlockingRouter& router_;
  BackupFiles& files_;
  const v1::Manifest manifest_;
  const int64_t time_us_;
  const uint64_t table_;
  std::vector<Source> sources_;
  size_t next_source_ = 0;
  bool has_table_ = false;                 // every partition has its definition
  std::vector<data::v1::Request> writes_;  // of the current file; each is for another item
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_LOADER_H_
