// LevelDB's view of the machine, over our seams: files through FileSystem, time through Clock,
// compactions as tasks of an Executor of ours. One for each open database, and it outlives it.
//
// The write-ahead file is discarded. Everything since the last flushed memtable is in the Raft log,
// so LevelDB's own log would only write every byte twice; and being written without sync, a crash
// could leave it torn in the middle, which paranoid opening takes for corruption. Here `*.log`
// files are created, stay empty, and are removed: after a crash the database is what its newest
// synced MANIFEST says, a prefix of the applied entries.
//
// LevelDB switches to a new log file when it freezes its memtable, and removes the old one only
// after the MANIFEST that no longer needs it was synced. That removal therefore ends a flush.
//
// Schedule only posts, as LevelDB calls it under its mutex. Destroying a database waits for the
// compaction under way, so the executors run until the last database is gone.
//
// LevelDB has at most one piece of background work under way, and does not say what it will be. A
// frozen memtable comes first. While there is one, the work therefore goes to `flushes`, even if it
// already waits among `compactions`, where it may stand behind other databases' for seconds.
//
// Threads: as leveldb::Env, all methods from any thread.
#ifndef RINGLEADER_NODE_STORAGE_LEVELDB_ENV_H_
#define RINGLEADER_NODE_STORAGE_LEVELDB_ENV_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "common/base/mutex.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "common/env/file_system.h"
#include "leveldb/env.h"
#include "leveldb/status.h"
#include "node/storage/flush_shield.h"
#include "node/storage/storage_budgets.h"
#include "node/storage/storage_metrics.h"

namespace ringleader {

// LevelDB begins a new MANIFEST at every opening, and never else. One that is as long as the first
// is a reason to open the database again (node/maintenance/scrub.cc); a larger one than the second
// is not read.
inline constexpr uint64_t kManifestBytesLong = 64 << 20;
inline constexpr uint64_t kManifestBytesMax = uint64_t{8} << 30;
inline constexpr uint64_t kCurrentBytesMax = 64;  // of CURRENT, which names the MANIFEST

leveldb::Status ToLevelDb(const absl::Status& status);
// Corruption becomes DATA_LOSS; what ToLevelDb made keeps its code.
absl::Status FromLevelDb(const leveldb::Status& status, absl::string_view context);
// Returns true for an error from FromLevelDb about a bad block or a missing file.
bool IsUnreadable(const absl::Status& status);

class LevelDbEnv : public leveldb::Env {
 public:
  // `metrics` and `budgets` may be null, or else outlive it. The queue of `budgets` replaces
  // `compactions`.
  LevelDbEnv(FileSystem& file_system, Clock& clock, Executor& compactions, Executor& flushes,
             StorageMetrics* metrics = nullptr, StorageBudgets* budgets = nullptr);

  // Sets the function that is called, without a lock, when LevelDB's frozen memtable is durable.
  void set_on_flushed(std::function<void()> on_flushed) { on_flushed_ = std::move(on_flushed); }
  // Runs `task` on `flushes`, as a piece of the database's background work.
  void PostFlush(Task task);
  // Waits until `is_done`, which it calls again whenever a piece of work ends or a write fails.
  void AwaitWork(absl::FunctionRef<bool()> is_done) const;
  // No flush or compaction is due or under way.
  bool IsIdle() const;
  void set_urgency(int level_zero_files) { *urgency_ = level_zero_files; }

  // The first write to a file that failed; OK: none did. Every later one fails with it: LevelDB
  // itself tells of what failed in the background with its next write only, and until then may go
  // on, with a MANIFEST whose next record then lies behind a torn one and reads as damage.
  absl::Status write_failure() const;

  // Defers compactions, but not flushes. A compaction that meets a bad block stops the database.
  // The caller must end the pause before level 0 is full, or a write would wait for ever.
  void PauseCompactions(bool is_paused);
  // Returns how many bytes of the current MANIFEST have been written.
  uint64_t manifest_bytes() const { return manifest_bytes_; }

  // Return the bytes that were written to table files, and the time of those writes and syncs.
  uint64_t table_bytes() const { return table_bytes_; }
  Duration disk_wait() const { return Duration(disk_wait_.load()); }

  // The database is about to be destroyed, which waits for the work under way: from now on that
  // does not stand behind other databases'.
  void BeginClosing();

  // A table that is being written, or whose writing failed: no MANIFEST names it.
  bool IsUnfinished(const std::string& path) const;

  // Must be set around every call of CompactRange. It raises the shield, and keeps that call from
  // flushing LevelDB's memtable, which may hold only a part of a write buffer.
  void SetCompactsManually(bool compacts);

  // While held, files that LevelDB removes stay. Nests; the last release removes them.
  void HoldRemovals();
  void ReleaseRemovals();

  leveldb::Status NewSequentialFile(const std::string& path,
                                    leveldb::SequentialFile** result) override;
  leveldb::Status NewRandomAccessFile(const std::string& path,
                                      leveldb::RandomAccessFile** result) override;
  leveldb::Status NewWritableFile(const std::string& path, leveldb::WritableFile** result) override;
  leveldb::Status NewAppendableFile(const std::string& path,
                                    leveldb::WritableFile** result) override;
  bool FileExists(const std::string& path) override;
  leveldb::Status GetChildren(const std::string& directory,
                              std::vector<std::string>* result) override;
  leveldb::Status RemoveFile(const std::string& path) override;
  leveldb::Status CreateDir(const std::string& path) override;
  leveldb::Status RemoveDir(const std::string& path) override;
  leveldb::Status GetFileSize(const std::string& path, uint64_t* size) override;
  leveldb::Status RenameFile(const std::string& from, const std::string& to) override;
  leveldb::Status LockFile(const std::string& path, leveldb::FileLock** lock) override;
  leveldb::Status UnlockFile(leveldb::FileLock* lock) override;
  void Schedule(void (*function)(void*), void* argument) override;
  void StartThread(void (*function)(void*), void* argument) override;
  leveldb::Status GetTestDirectory(std::string* path) override;
  leveldb::Status NewLogger(const std::string& path, leveldb::Logger** result) override;
  uint64_t NowMicros() override;
  void SleepForMicroseconds(int micros) override;

 private:
  friend class EnvWritableFile;
  struct Background;
  class Work;

  // Remembers what failed. That a write found the disk at fault is no damage to what can be read.
  leveldb::Status Written(const absl::Status& status);
  // Returns true if a write may belong to a flush inside a manual compaction.
  bool IsShielded() const;
  bool IsCurrentManifest(const std::string& path) const;
  void TableBegun(const std::string& path);
  void TableFinished(const std::string& path);
  void ResumeDeferred() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void LogCreated(uint64_t number);
  void LogRemoved(uint64_t number);

  FileSystem& file_system_;
  Clock& clock_;
  Executor& compactions_;
  Executor& flushes_;
  StorageMetrics* const metrics_;
  StorageBudgets* const budgets_;
  const std::unique_ptr<OpenTables> own_tables_;  // null with budgets
  std::function<void()> on_flushed_;
  const std::shared_ptr<std::atomic<int>> urgency_ = std::make_shared<std::atomic<int>>(0);
  // Of the work that is scheduled or runs. No other mutex is taken under its own.
  const std::shared_ptr<Background> background_;
  FlushShield shield_;
  std::atomic<uint64_t> manifest_bytes_ = 0;
  std::atomic<uint64_t> table_bytes_ = 0;
  std::atomic<Duration::rep> disk_wait_ = 0;

  mutable Mutex mutex_;
  absl::Status write_failure_ ABSL_GUARDED_BY(mutex_);
  // The numbers of the log files of LevelDB's two memtables, or 0.
  uint64_t filling_log_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t frozen_log_ ABSL_GUARDED_BY(mutex_) = 0;
  bool closing_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_paused_ ABSL_GUARDED_BY(mutex_) = false;
  Task deferred_ ABSL_GUARDED_BY(mutex_);  // the work that LevelDB asked for, until it is posted
  int holds_ ABSL_GUARDED_BY(mutex_) = 0;
  std::vector<std::string> held_ ABSL_GUARDED_BY(mutex_);
  std::set<std::string> unfinished_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<Work> work_ ABSL_GUARDED_BY(mutex_);  // what was scheduled last
};

// Returns a logger for Options::info_log, which the caller owns. It passes on the lines that report
// errors, and sets `has_compaction_failed`, unless that is null.
leveldb::Logger* NewLevelDbLogger(const std::string& name,
                                  std::atomic<bool>* has_compaction_failed = nullptr);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_LEVELDB_ENV_H_
