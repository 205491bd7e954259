// ProgressRecord is the file `progress`: a counter, and then the group, term and index of an entry
// that each replica knows to be committed (number_file.h).
//
// The positions let a restarted replica apply its log without a leader. The counter rises with each
// write of the file. Other processes remember it, and so can tell an older copy of the directory.
//
// Threads: Save belongs to one thread. The other methods are thread-safe.
#ifndef RINGLEADER_REPLICATION_RUNTIME_PROGRESS_RECORD_H_
#define RINGLEADER_REPLICATION_RUNTIME_PROGRESS_RECORD_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "common/env/file_system.h"
#include "replication/types.h"

namespace ringleader::replication {

class ProgressRecord {
 public:
  using Positions = std::map<GroupId, LogPosition>;

  // Returns the key under which a term and its leader's replica id take the place of a position.
  // Older releases take it for a group that they do not host.
  static GroupId LeaderKey(GroupId group) { return group | uint64_t{1} << 63; }

  // Reads the file in `directory`. `file_system` must outlive the object.
  ProgressRecord(FileSystem& file_system, const std::string& directory);

  // Returns the counter that the file had, 0 if there was no file, or nothing if it was unreadable.
  const std::optional<uint64_t>& counter_at_start() const { return counter_at_start_; }
  // Returns the position that the file had for `group`, or {0, 0}.
  LogPosition CommittedAtStart(GroupId group) const;
  // Returns the counter that is durable now.
  uint64_t counter() const { return counter_; }

  // Writes the file if a position has advanced or the counter is below `counter_min`. Unless
  // `is_checked`, only `counter_min` raises the counter, so that an older copy stays recognizable.
  absl::Status Save(const Positions& committed, uint64_t counter_min, bool is_checked = true);

 private:
  FileSystem& file_system_;
  const std::string path_;
  std::optional<uint64_t> counter_at_start_;
  Positions at_start_;
  Positions saved_;
  std::atomic<uint64_t> counter_ = 0;
};

}  // namespace ringleader::replication

#endif  // RINGLEADER_REPLICATION_RUNTIME_PROGRESS_RECORD_H_
