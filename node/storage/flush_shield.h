// FlushShield keeps LevelDB 1.23 from seeing a flush fail during a manual compaction.
//
// LevelDB flushes a frozen memtable in the middle of a compaction. If that fails, CompactRange
// returns at once and clears a pointer that the compaction dereferences when it ends. A failure of
// the compaction itself is handled correctly. While the shield is raised and a memtable is frozen,
// LevelDbEnv therefore records a failed write, but reports success to LevelDB. The table is then
// read from a copy in memory, and the compaction fails at its own next write.
//
// Invariants
//   1. After a concealed failure no file is removed and nothing becomes durable, so the disk keeps
//      the state of the last MANIFEST record.
//   2. No memtable can be frozen after a failure, which bounds the copies.
//
// Thread-safe.
#ifndef RINGLEADER_NODE_STORAGE_FLUSH_SHIELD_H_
#define RINGLEADER_NODE_STORAGE_FLUSH_SHIELD_H_

#include <map>
#include <memory>
#include <string>

#include "common/base/mutex.h"
#include "leveldb/env.h"

namespace ringleader {

class FlushShield {
 public:
  void SetRaised(bool is_raised);
  bool is_raised() const;
  void NoteConcealed();
  bool has_concealed() const;

  void KeepCopy(const std::string& path, std::string table);
  void DropCopy(const std::string& path);
  // Returns null if there is no copy.
  std::unique_ptr<leveldb::RandomAccessFile> OpenCopy(const std::string& path) const;

 private:
  mutable Mutex mutex_;
  bool is_raised_ ABSL_GUARDED_BY(mutex_) = false;
  bool has_concealed_ ABSL_GUARDED_BY(mutex_) = false;
  std::map<std::string, std::shared_ptr<const std::string>> copies_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_FLUSH_SHIELD_H_
