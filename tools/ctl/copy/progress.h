// CopyProgress is the position of a copy, and the file from which an interrupted copy resumes. A
// position is recorded only after everything before it has been written to the target. Thread-safe.
//
// The file is one JSON object, to which members may only be added:
//   {"version":1, "source":"...", "target":"...", "complete_at":1790000000,
//    "segments":[{"after":{"id":{"S":"a"}}}, {"done":true}],
//    "shards":[{"id":"...", "after":"...", "done":false}],
//    "began_at":1790000000, "was_empty":true, "dropped_indexes":["by-kind"]}
// A copy from an export has one segment for each data file.
#ifndef RINGLEADER_CTL_COPY_PROGRESS_H_
#define RINGLEADER_CTL_COPY_PROGRESS_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/base/mutex.h"
#include "common/env/clock.h"

namespace ringleader::ctl {

struct CopyPosition {
  std::string after = {};  // a scan's key as JSON, or a shard's sequence number; empty: the start
  bool is_done = false;
};

class CopyProgress {
 public:
  // Starts from the beginning. With an empty `path` nothing is saved. `source` identifies the
  // source's table and stream, and `target` identifies the target table.
  CopyProgress(std::string path, std::string source, std::string target, size_t segments,
               int64_t began_at);

  // Continues from the file if it exists and belongs to the same target table. Returns an error if
  // it is malformed or belongs to another source.
  absl::Status Resume();
  // Writes the file if it is older than `age_max`.
  absl::Status Save(Duration age_max = Duration(0));
  absl::Status Remove();

  const std::string& path() const { return path_; }
  std::vector<CopyPosition> segments() const;
  void SetSegment(size_t segment, CopyPosition position);
  CopyPosition shard(const std::string& id) const;
  void SetShard(const std::string& id, CopyPosition position);
  // The copy needs no record of the stream from before this time, in seconds since 1970.
  int64_t complete_at() const;
  void RaiseCompleteAt(int64_t seconds);
  // The items are read at this time or later. It is 0 in the file of an earlier release, whose copy
  // may have applied older records and therefore needs all that follow them.
  int64_t began_at() const { return began_at_; }
  bool is_resumed() const { return is_resumed_; }
  // Whether the target had no items when the copy began. It is set before any thread starts.
  bool was_empty() const { return was_empty_; }
  void set_was_empty(bool was_empty) { was_empty_ = was_empty; }
  // The indexes that the copy has to build again.
  std::set<std::string> dropped_indexes() const;
  void SetDropped(const std::string& index, bool is_dropped);

 private:
  const std::string path_;
  const std::string source_;
  const std::string target_;
  int64_t began_at_;
  bool is_resumed_ = false;
  bool was_empty_ = false;

  mutable Mutex mutex_;
  std::vector<CopyPosition> segments_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, CopyPosition> shards_ ABSL_GUARDED_BY(mutex_);
  std::set<std::string> dropped_indexes_ ABSL_GUARDED_BY(mutex_);
  int64_t complete_at_ ABSL_GUARDED_BY(mutex_);
  Instant saved_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_COPY_PROGRESS_H_
