// LevelDB's view of the machine, over our seams: files through FileSystem, time through Clock,
// compactions as tasks of an Executor of ours. One for each open database, and it outlives it.
//
// The write-ahead file is discarded. Everything since the last flushed memtable is in the Raft log,
// so LevelDB's own log would only write every byte twice; and being written without sync, a crash
// could leave it torn in the middle, which paranoid opening takes for corruption. Here `*.log`
// files are created, stay empty, and are removed: after a crash the database is what its newest
// synced MANIFEST says, a prefix of the applied entries.
//
// How far that prefix reaches is seen here (DESIGN section 7). LevelDB switches to a new log file
// when it freezes a memtable, inside a write, and removes a log file only after the MANIFEST that
// no longer needs it was synced. So: when log file n is created, note the applied index (`applied`,
// set by the store before each write); when an older log file is removed, everything up to the
// index noted for the file after it is durable.
//
// Schedule only posts, as LevelDB calls it under its mutex. Destroying a database waits for the
// compaction under way, so the executors run until the last database is gone.
//
// LevelDB has one piece of background work under way at most, and does not say what it will be. A
// frozen memtable comes first, and its database's next write but one waits for it, and with it the
// applier that carries a node's other partitions. So as long as one is frozen (an older log file is
// still there) the work goes to `flushes`, also when it waits among `compactions` already: there it
// may stand behind those of other databases, which take seconds.
//
// Threads: as leveldb::Env, all methods from any thread.
#ifndef RINGLEADER_NODE_STORAGE_LEVELDB_ENV_H_
#define RINGLEADER_NODE_STORAGE_LEVELDB_ENV_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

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

  // Before a write: the index that the database holds so far.
  void SetApplied(uint64_t index);
  // Everything up to here is in synced tables of a synced MANIFEST. 0: nothing is known.
  uint64_t durable() const;
  // After a memtable was frozen: until everything up to `index` is durable, LevelDB has given up,
  // or a write has failed.
  void AwaitDurable(uint64_t index) const;
  // Counts towards the memtable that is being filled; the next one begins at 0.
  void AddReplayBytes(uint64_t bytes);
  uint64_t replay_bytes() const;
  // No flush or compaction is due or under way.
  bool IsIdle() const;
  bool has_frozen_memtable() const;
  // Returns a number that rises whenever a memtable is frozen.
  uint64_t memtable_number() const;
  // Is empty without budgets.
  std::optional<MemtableBudget::Account>& memtables() { return memtables_; }
  void set_urgency(int level_zero_files) { *urgency_ = level_zero_files; }
  // Returns the database's part of the shared table cache, or null without budgets.
  std::unique_ptr<leveldb::Cache> NewTableCache();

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

  // Raise it around every call of CompactRange.
  FlushShield& shield() { return shield_; }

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
  void ResumeDeferred();
  void LogCreated(uint64_t number);
  void LogRemoved(uint64_t number);

  FileSystem& file_system_;
  Clock& clock_;
  Executor& compactions_;
  Executor& flushes_;
  StorageMetrics* const metrics_;
  StorageBudgets* const budgets_;
  std::optional<MemtableBudget::Account> memtables_;
  const std::shared_ptr<std::atomic<int>> urgency_ = std::make_shared<std::atomic<int>>(0);
  // Of the work that is scheduled or runs. Its mutex is taken before mutex_, never under it.
  const std::shared_ptr<Background> background_;
  FlushShield shield_;
  std::atomic<uint64_t> manifest_bytes_ = 0;
  std::atomic<uint64_t> table_bytes_ = 0;
  std::atomic<Duration::rep> disk_wait_ = 0;

  mutable Mutex mutex_;
  uint64_t applied_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t durable_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t replay_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Status write_failure_ ABSL_GUARDED_BY(mutex_);
  std::map<uint64_t, uint64_t> logs_ ABSL_GUARDED_BY(mutex_);  // number: applied when it began
  bool closing_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_paused_ ABSL_GUARDED_BY(mutex_) = false;
  std::pair<void (*)(void*), void*> deferred_ ABSL_GUARDED_BY(mutex_) = {};
  int holds_ ABSL_GUARDED_BY(mutex_) = 0;
  std::vector<std::string> held_ ABSL_GUARDED_BY(mutex_);
  std::set<std::string> unfinished_ ABSL_GUARDED_BY(mutex_);
  // The bytes that were read of each table which is being opened, by its number.
  std::map<uint64_t, std::shared_ptr<std::atomic<uint64_t>>> opening_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<Work> work_ ABSL_GUARDED_BY(mutex_);  // what was scheduled last
};

// Passes on LevelDB's lines that report errors, and counts those that report waiting writers (if
// `metrics` is not null); for Options::info_log. The caller owns it. It sets `met_damage`, if that
// is not null, when a compaction meets a bad block.
leveldb::Logger* NewLevelDbLogger(const std::string& name, StorageMetrics* metrics = nullptr,
                                  std::atomic<bool>* met_damage = nullptr);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_LEVELDB_ENV_H_
