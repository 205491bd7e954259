// One partition replica's applied state: a LevelDB database in a directory of its own.
//
// What is written, is written in one batch with the StoreState that it leads to (DESIGN section 11,
// rule 8). After a crash the database is at some earlier StoreState, and the Raft log brings the
// rest (database.h). Traps of LevelDB 1.23 that this class is built around: no LevelDB snapshot
// is taken (compaction can resurrect deleted data under one), nothing is ever repaired, and a
// failed write is final: every later call returns the same error, until the replica is opened
// again. A store that found no space can still be read. A bad block fails only the reads that need
// it: the store records the damage, and pauses its compactions for as long as it can.
//
// Threads: the partition's applier. Only durable() is for any thread.
#ifndef RINGLEADER_NODE_STORAGE_STORE_H_
#define RINGLEADER_NODE_STORAGE_STORE_H_

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "common/env/file_system.h"
#include "leveldb/cache.h"
#include "leveldb/write_batch.h"
#include "node/damage/damage_record.h"
#include "node/storage/compaction_pace.h"
#include "node/storage/database/database.h"
#include "node/storage/leveldb_env.h"
#include "node/storage/reads/footprint.h"
#include "node/storage/recent_items.h"
#include "node/storage/reclaimer.h"
#include "node/storage/records.h"
#include "node/storage/storage_metrics.h"

namespace ringleader {

class SharedReader;

// What the stores of a node share. Outlives them all.
struct StorePlace {
  FileSystem& file_system;
  Clock& clock;
  Executor& compactions;
  Executor& flushes;  // of frozen memtables: none waits behind another database's compaction
  leveldb::Cache* block_cache = nullptr;  // null: a small one of its own
  // A store holds up to two memtables of this size.
  size_t write_buffer_bytes = 4 << 20;
  StorageMetrics* metrics = nullptr;  // null: nobody counts
  Executor* reclaims =
      nullptr;  // waits for the compactions of deleted ranges; null: there are none
  // A step of an iterator that takes this long is remembered (merged_iterator.h).
  int64_t slow_step_us = 100;
  size_t recent_items_bytes = 0;  // of each database (recent_items.h); 0: none
  // If set, it replaces `compactions`, `write_buffer_bytes` and `recent_items_bytes`.
  StorageBudgets* budgets = nullptr;
  bool compacts = true;  // false: as after Store::StopCompacting
  bool keeps_files_small = false;
};

class Store {
 public:
  // Opens what is in `directory`; an empty one begins as `initial`. DATA_LOSS: damaged.
  // FAILED_PRECONDITION: written by a newer build.
  static absl::StatusOr<std::unique_ptr<Store>> Open(const StorePlace& place,
                                                     absl::string_view directory,
                                                     const StoreState& initial);
  ~Store();

  const StoreState& state() const { return state_; }
  const std::string& directory() const { return directory_; }

  // Writes `batch` and `next`; next.previous must be state().applied.last.index. The batch is used
  // up.
  absl::Status Apply(leveldb::WriteBatch& batch, const StoreState& next);
  // Writes what is outside the replicated state: the removal of data that nothing can reach.
  absl::Status WriteLocal(leveldb::WriteBatch& batch);
  // Durably writes `batch` and replaces the state with any other. The store must be closed next.
  absl::Status Rebase(leveldb::WriteBatch& batch, const StoreState& next);

  // NOT_FOUND is an answer, not a failure. Checksums are verified, of each block once, as it comes
  // from the disk into the cache: unverified, a block of zeros reads as keys that don't exist, and
  // whoever verifies finds it in the cache and does not look again. Measured, it adds less than 1
  // us to the 5 us of a read that misses the cache and finds the block in the system's.
  absl::StatusOr<std::string> Get(absl::string_view key);
  // Checksums are verified. The caller checks its status() with CheckIterator when done.
  // Forward moves end at the limit of `keys`, and backward moves at their start.
  std::unique_ptr<leveldb::Iterator> NewIterator(bool fill_cache,
                                                 model::KeyRange keys = {"", kAfterAllKeys});
  absl::Status CheckIterator(const leveldb::Iterator& iterator);

  // Returns true while the node's reads wait for the disk. Only then are the next two of use.
  bool ReadsWait() const;
  // Estimates whether the records can be read without the disk. It never waits or records damage.
  bool IsInMemory(const Footprint& footprint);
  // Loads the records into the caches on another thread, and then posts `done` to `caller`.
  void Load(Footprint footprint, Executor& caller, Task done);
  // Loads the records of a background task's next step on another thread, if reads wait.
  void Prefetch(const model::KeyRange& keys, uint64_t bytes_max, uint32_t records_max = 0);

  // Returns the database for the reads of other threads, which must end before the store does.
  // Their owner reports damage with MarkDamaged.
  Database& database() { return *database_; }

  // How much is in the table files, roughly.
  uint64_t ApproximateBytes(absl::string_view start = "",
                            absl::string_view limit = kAfterAllKeys) const {
    return database_->TableBytes(start, limit);
  }

  // Returns null if the place has no executor for it.
  Reclaimer* reclaimer() const { return reclaimer_.get(); }
  // Continues to compact deleted ranges, if the disk has room for that.
  void Reclaim();
  bool IsReclaiming() const { return reclaimer_ != nullptr && reclaimer_->IsCompacting(); }
  // For a store that will soon be closed: starts only the compactions that its flushes need.
  void StopCompacting();
  int LevelZeroFiles() const { return database_->LevelZeroFiles(); }

  // What survives a crash of the machine.
  replication::Index durable() const { return std::max(opened_at_, database_->flushed_index()); }
  // Makes durable() reach state().
  absl::Status Flush();
  // The same in the background, if it can; what goes wrong shows in failure().
  void Checkpoint();
  // Begins a flush, also beside a compaction, unless that would block. Errors show in failure().
  void StartFlush();
  // Keeps the store within the node's budgets; to be called every 100 ms or so. Only the debt of a
  // leader slows this node's writers, because the others' writes arrive at other nodes.
  void Maintain(bool leads);
  // Returns how far the flushes and compactions of a leader lag. Up to 0, they keep up.
  double debt() { return database_->account().has_value() ? database_->account()->debt() : 0; }
  // Returns true if they lag for the disk's sake, so that more threads would not help.
  bool is_disk_bound() const { return pace_.is_disk_bound(); }
  // Returns true if further writes may block or exceed the budget (StateMachine::IsCongested).
  bool IsCongested();
  // Returns false while a flush or a compaction is due, because the disk is busy then.
  bool CanCheckpoint() {
    return replay_bytes() > 0 && env_.IsIdle() && failure().ok() && !damage_.is_damaged();
  }
  // The work that a crash would bring back, but for a flush under way: the bytes of the batches
  // applied since, and what was added for work that writes nothing.
  uint64_t replay_bytes() const { return database_->replay_bytes(); }
  void AddReplayBytes(uint64_t bytes) { database_->replay_bytes() += bytes; }
  // Puts a database that is exactly at state() into `directory`, which is empty; durable. Table
  // files are shared by links.
  absl::Status Capture(absl::string_view directory);
  // Like Capture, for a damaged store. The copy is not durable, and fails the same reads.
  absl::Status CaptureDamaged(absl::string_view directory);
  // See StateMachine::TryCapture.
  absl::StatusOr<replication::AppliedState> TryCapture(absl::string_view directory,
                                                       replication::Index index_min);

  // Every table file that the database uses, and its MANIFEST: complete and synced.
  std::vector<std::string> LiveFiles() const;
  // Returns DATA_LOSS, and records it, if one of those is missing or too short. Reads no table.
  absl::Status CheckFileSizes();

  // Files by level and memory. Costs a look at the list of files.
  StorageSize Measure() const;

  DamageRecord& damage() { return damage_; }
  // Records a read's error. Any other error than an unreadable block also stops the store.
  void MarkDamaged(const absl::Status& why);
  // Makes `why` the store's failure, for a caller that cannot go on without the data.
  void Stop(const absl::Status& why);
  // Not OK: it has to be opened again. RESOURCE_EXHAUSTED: for want of space nothing more can be
  // written, but what is there can be read.
  const absl::Status& failure();
  // Whether there is space for what its opening writes and for two memtables, tried with a file.
  // RESOURCE_EXHAUSTED: there is none.
  absl::Status FindSpace() const;

 private:
  Store(const StorePlace& place, absl::string_view directory)
      : place_(place),
        directory_(directory),
        env_(place.file_system, place.clock, place.compactions, place.flushes, place.metrics,
             place.budgets) {}

  const std::shared_ptr<SharedReader>& Loader();
  absl::Status OpenDatabase();
  absl::Status ReadState(const StoreState& initial);
  void UpdatePause();
  void Pace(bool leads);
  absl::Status ReadResult(const leveldb::Status& status, absl::string_view doing);
  absl::Status CheckCurrent() const;
  std::string TablePath(uint64_t number) const;
  absl::Status Write(leveldb::WriteBatch& batch, absl::string_view doing);
  void NoteSlowStep(const model::KeyRange& range, int64_t cost_us);
  void ForEachTable(
      absl::FunctionRef<void(size_t level, uint64_t number, uint64_t bytes)> visit) const;
  absl::Status CaptureTables(absl::string_view directory, bool syncs);
  absl::Status CopyTo(absl::string_view directory, bool syncs);
  // A file of the database that is missing is damage.
  static absl::Status MissingIsLost(const absl::Status& status) {
    return absl::IsNotFound(status) ? absl::DataLossError(status.message()) : status;
  }
  absl::Status CheckReadable() const;
  // Remembers a failure for good; NOT_FOUND is none.
  absl::Status Poison(const leveldb::Status& status, absl::string_view doing);

  const StorePlace place_;
  const std::string directory_;
  DamageRecord damage_{place_.file_system, directory_};
  LevelDbEnv env_;
  std::unique_ptr<Database> database_;
  std::unique_ptr<Reclaimer> reclaimer_;
  std::shared_ptr<SharedReader> loader_;  // null before its first use
  CompactionPace pace_;
  Instant paced_ = place_.clock.Now();
  RecentItems recent_items_{place_.recent_items_bytes};
  StoreState state_;
  // The first record of a new database is durable by the log's record of the replica's creation,
  // although it is in no table yet.
  replication::Index opened_at_ = 0;
  absl::Status failure_;
  bool compacts_ = place_.compacts;
};

// Removes the table files that lie wholly within one of the ranges from a captured database that
// nobody has open. The ranges may still have keys afterwards, also deleted and overwritten ones.
// The change is durable once the database has been opened.
absl::Status DropTableFiles(FileSystem& files, absl::string_view directory,
                            const std::vector<model::KeyRange>& ranges);

// Reads all of a file of a captured database and checks it: tables block by block, a MANIFEST
// record by record. DATA_LOSS: damaged. Any thread.
absl::Status CheckStoreFile(const StorePlace& place, absl::string_view path);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_STORE_H_
