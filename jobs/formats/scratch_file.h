// ScratchFile keeps records that do not fit in memory. Its file is in TMPDIR or /tmp and has no
// name, so it ends with the process. It is created by the first Append. Thread-compatible.
#ifndef RINGLEADER_JOBS_FORMATS_SCRATCH_FILE_H_
#define RINGLEADER_JOBS_FORMATS_SCRATCH_FILE_H_

#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace ringleader::records {

class ScratchFile {
 public:
  absl::Status Append(absl::string_view record);
  // Returns the record at `offset`, and advances that to the next one.
  absl::StatusOr<std::string> Read(uint64_t& offset);
  // Returns the offset of the next record that is appended.
  uint64_t end() const { return end_; }

 private:
  std::shared_ptr<FILE> file_;
  uint64_t end_ = 0;
  uint64_t position_ = 0;  // of the file
  bool is_reading_ = false;
};

}  // namespace ringleader::records

#endif  // RINGLEADER_JOBS_FORMATS_SCRATCH_FILE_H_
