// CompactionPace finds how fast a store may be written, from what its compactions achieve
// (node/storage.md, "Write pacing").
//
// Writes must stop when level 0 is full, and its files leave only after the deeper levels have made
// room. The pace is the rate that just fills level 0 in the time that this work will take.
// Not thread-safe.
#ifndef RINGLEADER_NODE_STORAGE_COMPACTION_PACE_H_
#define RINGLEADER_NODE_STORAGE_COMPACTION_PACE_H_

#include <cstdint>
#include <optional>

#include "common/env/clock.h"
#include "node/storage/storage_metrics.h"

namespace ringleader {

// LevelDB blocks the freezing of a memtable at this number of files in level 0.
inline constexpr int kLevelZeroFilesStop = 12;
// Up to this number, no writer begins to be slowed, so a burst has the full speed.
inline constexpr int kLevelZeroFilesCalm = 7;

class CompactionPace {
 public:
  static constexpr Duration kPeriod = std::chrono::milliseconds(500);

  // The work of a store since it was opened.
  struct Totals {
    uint64_t input_bytes = 0;  // into memtables
    uint64_t table_bytes = 0;  // by flushes and compactions
    Duration disk_wait{0};     // of those, in writes and syncs
  };
  struct Backlog {
    StorageSize levels;
    uint64_t filling_bytes = 0;  // of the memtable
    uint64_t flush_bytes = 0;    // the size at which it will be flushed
  };

  // Call it once in each period. `is_busy`: a flush or a compaction is due or under way.
  void Measure(const Totals& totals, bool is_busy, Duration elapsed);
  // Moves the debt towards the one at which the measured input equals the pace.
  void Adjust(const Backlog& backlog);
  void ClearDebt() {
    share_ = 1;
    cycle_.reset();
  }

  // Returns the part of their rate that the heaviest writers should give up, from 0 to 1.
  double debt() const { return 1 - share_; }
  // Returns true if compactions have spent most of their recent time in writes and syncs.
  bool is_disk_bound() const { return 2 * waited_seconds_ > busy_seconds_; }

 private:
  double BytesLeft(const StorageSize& levels);

  Totals totals_;
  bool was_busy_ = false;
  double input_rate_ = 0;  // bytes per second, in the last period
  // These sums decay with the busy time. Their first values stand for an ordinary disk.
  double busy_seconds_ = 2;
  double busy_bytes_ = 128 << 20;
  double waited_seconds_ = 0;
  // The deeper levels drain one key range after another, so their sizes predict the work only
  // while they are even. These figures are from the last time that level 0 was emptied.
  struct Cycle {
    double drain_bytes = 0;
    uint64_t compacted_bytes = 0;  // by then
  };
  std::optional<Cycle> cycle_;
  uint64_t level_zero_files_ = 0;
  double share_ = 1;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_COMPACTION_PACE_H_
