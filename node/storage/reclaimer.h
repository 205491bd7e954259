// Reclaimer returns the disk space of deleted keys. LevelDB drops a deleted key only when later
// writes happen to compact its files, which may be never.
//
// The reclaimer tracks where the deletes of each table, index and stream lie. It compacts such a
// range once the deleted bytes are a fair part of it, so the work is proportional to the space that
// comes back. While the deletes go on, that part is larger. Compactions run in pieces on an
// executor of their own, because LevelDB blocks the caller. The tracking is in memory only.
//
// Threads: the store's.
#ifndef RINGLEADER_NODE_STORAGE_RECLAIMER_H_
#define RINGLEADER_NODE_STORAGE_RECLAIMER_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>

#include "absl/strings/string_view.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "model/codec/key_codec.h"

namespace ringleader {

class Database;

class Reclaimer {
 public:
  // A piece needs up to this much free space while it is compacted.
  static constexpr uint64_t kPieceBytes = 32 << 20;

  // `database` must outlive the object.
  Reclaimer(Database& database, Executor& executor, const Clock& clock);
  // Waits for the piece that is being compacted.
  ~Reclaimer();
  Reclaimer(const Reclaimer&) = delete;
  Reclaimer& operator=(const Reclaimer&) = delete;

  // Counts the delete of an item, an index entry or a stream record. Call it before the delete is
  // written, because it samples the sizes of the values.
  void Deleting(absl::string_view key);
  // Queues a range of items or stream records. Each bound must be a key or be at most
  // kKeyPrefixBytes long.
  void Request(const model::KeyRange& range);
  // Makes the next piece flush the memtable and empty level 0, whose files span all keys.
  void RequestLevelZero() { empties_level_zero_ = true; }
  // Starts the next piece if none is running. `free_bytes` is the free space on the disk. On
  // a tight one, it does not wait for further deletes.
  void Advance(uint64_t free_bytes, bool is_disk_tight);

  bool has_work() const { return empties_level_zero_ || !queue_.empty() || !deleted_.empty(); }
  // Returns true if no requested range is waiting or being compacted.
  bool IsIdle() const;
  // Returns true while the destructor would wait.
  bool IsCompacting() const;

 private:
  struct Running;
  struct Deleted {
    model::KeyRange keys;  // the limit is included
    uint64_t count = 0;
    uint64_t bytes = 0;
    uint64_t sampled_bytes = 0;  // of the newest sample
    Instant since;
    uint64_t judged_count = 0;  // at that time
  };

  void QueueWorthwhile(uint64_t free_bytes, bool is_disk_tight);
  model::KeyRange TakePiece(uint64_t bytes_max);

  Database& database_;
  Executor& executor_;
  const Clock& clock_;
  const std::shared_ptr<Running> running_;
  std::map<std::string, Deleted, std::less<>> deleted_;  // by key space and id
  std::deque<model::KeyRange> queue_;
  bool empties_level_zero_ = false;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_RECLAIMER_H_
