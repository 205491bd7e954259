// FileSeries appends lines to numbered files, `NAME-00000001.jsonl` and so on, and deletes the
// oldest lines to stay within a size. It never appends to a file of an earlier run or after an
// error, so only the last line of a file can be torn. Not thread-safe; its methods block.
#ifndef RINGLEADER_ACCESS_AUDIT_FILE_SERIES_H_
#define RINGLEADER_ACCESS_AUDIT_FILE_SERIES_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/env/file_system.h"

namespace ringleader::access {

// No file grows much beyond this size.
inline constexpr uint64_t kAuditFileBytesMax = 8 << 20;

// Returns the paths of a series' files, oldest first.
absl::StatusOr<std::vector<std::string>> ListSeries(FileSystem& file_system,
                                                    const std::string& directory,
                                                    absl::string_view name);

class FileSeries {
 public:
  // Deletes whole files, unless `is_fair` selects fair_eviction.h.
  FileSeries(FileSystem& file_system, std::string directory, absl::string_view name,
             uint64_t bytes_max, bool is_fair = false);

  // Makes the lines visible to readers, and durable if `syncs`.
  absl::Status Append(absl::string_view lines, bool syncs);
  // Returns the number of events that fair eviction has deleted.
  uint64_t evicted() const { return evicted_; }

 private:
  absl::Status MakeRoom(const std::vector<std::string>& paths);
  absl::Status StartFile();
  absl::Status Write(absl::string_view lines, bool syncs);

  FileSystem& file_system_;
  const std::string directory_;
  const std::string name_;
  const uint64_t bytes_max_;
  const uint64_t file_bytes_max_;
  const bool is_fair_;
  uint64_t evicted_ = 0;
  std::unique_ptr<WritableFile> file_;
  std::string path_;
  uint64_t file_bytes_ = 0;
};

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_AUDIT_FILE_SERIES_H_
