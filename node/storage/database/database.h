// Database is a LevelDB database beneath write buffers of our own (node/storage.md).
//
// Writes go to the **filling** buffer. A flush **freezes** that buffer, and the flush executor then
// hands the newest version of each key to LevelDB and has it write a table file. A read asks the
// filling buffer, then the frozen one, then LevelDB.
//
// Invariants
//   1. A table file is written only from a whole buffer, and a buffer holds whole batches. After a
//      crash, the database therefore holds a prefix of the batches.
//   2. A buffer is frozen only while no flush is under way and level 0 has room, so the flush
//      executor never waits for LevelDB.
//   3. A buffer stays readable until LevelDB has all of it, also after a failure.
//
// Thread-safe, but the executors of LevelDbEnv must not call the methods that wait.
#ifndef RINGLEADER_NODE_STORAGE_DATABASE_DATABASE_H_
#define RINGLEADER_NODE_STORAGE_DATABASE_DATABASE_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "common/base/mutex.h"
#include "leveldb/db.h"
#include "node/storage/database/merged_iterator.h"
#include "node/storage/leveldb_env.h"
#include "replication/state_machine.h"

namespace ringleader {

class Database {
 public:
  struct Options {
    const Clock& clock;
    uint64_t buffer_bytes_max = 0;      // a write that finds more waits until the buffer is frozen
    int64_t slow_step_us = 0;           // StorePlace
    MemtableBudget* budget = nullptr;   // may be null
    StorageMetrics* metrics = nullptr;  // may be null
  };
  struct Flushes {
    uint64_t begun = 0;
    uint64_t ended = 0;
    replication::AppliedState state;  // of the state record in the table files

    bool is_running() const { return begun != ended; }
  };

  // `env` must outlive it, and serve no other database.
  Database(LevelDbEnv& env, const Options& options);
  // Drops the writes that are not flushed.
  ~Database();

  // These two must be called before it is shared. `state` is that of the opened table files.
  leveldb::Status Open(leveldb::Options options, const std::string& directory);
  void SetOpenedState(const replication::AppliedState& state);

  // Writes all of `batch`, or nothing after a failure.
  leveldb::Status Write(const leveldb::WriteBatch& batch);
  // Both reads verify checksums. An iterator sees no later write, and must not outlive this.
  leveldb::Status Get(absl::string_view key, std::string* value, bool fill_cache = true);
  std::unique_ptr<leveldb::Iterator> NewIterator(bool fill_cache,
                                                 model::KeyRange keys = {"", kAfterAllKeys},
                                                 MergedIterator::OnSlowStep on_slow_step = {});

  bool CanStartFlush() const;
  // Freezes the buffer unless it is empty. Returns false if that would have to wait.
  bool StartFlush();
  // Waits until all earlier writes are durable.
  leveldb::Status Flush();
  // Waits for a compaction of the table files that overlap the keys from `first` through `last`.
  // Only one thread may call it.
  void Compact(absl::string_view first, absl::string_view last);
  // Returns the error of a flush or a compaction. It is final, but reads still work.
  leveldb::Status failure();

  Flushes flushes() const;
  // Returns the index of flushes().state, without waiting for a lock.
  replication::Index flushed_index() const { return flushed_index_; }
  // Counts the work that a restart would repeat for the filling buffer.
  std::atomic<uint64_t>& replay_bytes() { return replay_bytes_; }
  // Is empty without a budget.
  std::optional<MemtableBudget::Account>& account() { return account_; }
  // Returns the memory of both buffers, which a flush keeps until it ends.
  uint64_t BufferBytes() const;
  // Estimates the bytes of a range in the table files.
  uint64_t TableBytes(absl::string_view start, absl::string_view limit) const;
  int LevelZeroFiles() const;
  // Returns one of LevelDB's properties.
  std::string Property(const char* name) const;

 private:
  bool CanFreeze() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void HandOver();
  void EndFlush();
  leveldb::Status Await(absl::FunctionRef<bool()> is_done);

  LevelDbEnv& env_;
  const Options options_;
  std::optional<MemtableBudget::Account> account_;
  // These two are written under mutex_, so that an iterator's epochs match its sources.
  EmptyRanges empty_in_tables_;
  EmptyRanges empty_overall_;
  std::atomic<replication::Index> flushed_index_ = 0;
  std::atomic<uint64_t> replay_bytes_ = 0;
  std::atomic<bool> has_compaction_failed_ = false;
  std::atomic<bool> is_closing_ = false;
  std::atomic<int> hand_overs_ = 0;  // that are posted or running
  std::unique_ptr<leveldb::Logger> logger_;
  std::unique_ptr<leveldb::DB> tables_;

  mutable Mutex mutex_;  // is taken before LevelDB's and the environment's
  std::shared_ptr<WriteBuffer> filling_ ABSL_GUARDED_BY(mutex_) = std::make_shared<WriteBuffer>();
  std::shared_ptr<WriteBuffer> frozen_ ABSL_GUARDED_BY(mutex_);  // null once LevelDB has it
  uint64_t filling_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t frozen_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  replication::AppliedState frozen_state_ ABSL_GUARDED_BY(mutex_);
  Flushes flushes_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_DATABASE_DATABASE_H_
