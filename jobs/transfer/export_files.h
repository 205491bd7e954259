// ExportFiles yields the content of an export's data files. It depends only on a table that no
// longer changes and on a backup, never on pages or partitions, so every leader writes the same
// files. Methods block.
#ifndef RINGLEADER_JOBS_TRANSFER_EXPORT_FILES_H_
#define RINGLEADER_JOBS_TRANSFER_EXPORT_FILES_H_

#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "jobs/backup/job_context.h"

namespace ringleader::backup {

class ExportFiles {
 public:
  struct File {
    std::string lines;
    uint64_t items = 0;
    bool is_last = false;
  };

  virtual ~ExportFiles() = default;
  // Does a bounded piece of work, and returns a file if that completes one. A call that has failed
  // can be repeated.
  virtual absl::StatusOr<std::optional<File>> Step() = 0;
};

// The items of `table` that the transfer's expressions select. INVALID_ARGUMENT: they are invalid.
absl::StatusOr<std::unique_ptr<ExportFiles>> FullExportFiles(
    BlockingRouter& router, uint64_t table, const coordinator::v1::Transfer& transfer);

// The last change of each item in the transfer's period. `table` holds the items from before it.
absl::StatusOr<std::unique_ptr<ExportFiles>> IncrementalExportFiles(
    const JobContext& context, uint64_t table, v1::Manifest manifest,
    const coordinator::v1::Transfer& transfer);

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_TRANSFER_EXPORT_FILES_H_
