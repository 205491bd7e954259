// UndoQueue keeps the old states of the items that have changed ahead of a scan, until the scan
// reaches them. Beyond a limit it moves them to a scratch file in sorted runs, so its memory does
// not grow with the writes. Thread-compatible.
#ifndef RINGLEADER_JOBS_SNAPSHOT_UNDO_QUEUE_H_
#define RINGLEADER_JOBS_SNAPSHOT_UNDO_QUEUE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "jobs/formats/scratch_file.h"

namespace ringleader::snapshot {

class UndoQueue {
 public:
  struct Undo {
    std::string position;
    std::string item;  // empty: there was none
  };

  explicit UndoQueue(size_t memory_bytes_max) : memory_bytes_max_(memory_bytes_max) {}

  // Of several states for one position, the first counts. The position must not have been popped.
  absl::Status Add(Undo undo);
  // Removes and returns the lowest position, unless it is above `through`.
  absl::StatusOr<std::optional<Undo>> Pop(const std::string& through);

 private:
  struct Run {
    uint64_t next = 0;  // offsets in the file
    uint64_t end = 0;
  };

  absl::Status Spill();
  absl::Status ReadHead(size_t run);

  const size_t memory_bytes_max_;
  std::map<std::string, std::string> newest_;  // by position; they were added after all runs
  size_t newest_bytes_ = 0;
  records::ScratchFile file_;
  std::vector<Run> runs_;                                        // the oldest first
  std::map<std::pair<std::string, size_t>, std::string> heads_;  // by position and run
};

}  // namespace ringleader::snapshot

#endif  // RINGLEADER_JOBS_SNAPSHOT_UNDO_QUEUE_H_
