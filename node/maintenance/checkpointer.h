// Which memtable is written out before it is full, so that a start has little to apply again.
//
// What is only in memtables is applied from the log once more after a crash, and nobody is served
// before. Left to themselves they fill under any load, however light: a start would take the longer
// the longer the node had run. So while all of them together stand for more than `replay_bytes`,
// the largest is written out, one in each `period` at most.
//
// A memtable that has not changed for kQuietPeriods is flushed too, unless it is tiny.
//
// However small the table, LevelDB soon merges it with all that its keys span: after a hundred
// reads that pass it in vain. So what a checkpoint costs is measured, not guessed: there is none
// while the node has written more tables lately than `table_bytes` a period, for whatever reason.
// Under heavy load, then, there are none.
//
// Thread-safe.
#ifndef RINGLEADER_NODE_MAINTENANCE_CHECKPOINTER_H_
#define RINGLEADER_NODE_MAINTENANCE_CHECKPOINTER_H_

#include <cstdint>
#include <map>
#include <optional>

#include "common/base/mutex.h"
#include "common/env/clock.h"
#include "replication/types.h"

namespace ringleader {

struct CheckpointOptions {
  uint64_t replay_bytes = 4 << 20;
  Duration period = std::chrono::seconds(1);
  uint64_t table_bytes = 2 << 20;
};

class Checkpointer {
 public:
  explicit Checkpointer(const CheckpointOptions& options) : options_(options) {}

  // No burst of tables is held against more periods than these.
  static constexpr uint64_t kDebtPeriodsMax = 60;
  static constexpr uint64_t kQuietPeriods = 60;

  // What a replica's Store says. One that says nothing for a period is not counted.
  void Note(replication::GroupId group, uint64_t replay_bytes, bool can_checkpoint);
  // Whose memtable is to be written out now. `table_bytes`: all that the node has written so far.
  std::optional<replication::GroupId> Choose(const Instant& now, uint64_t table_bytes);

  // Of all replicas, at the end of the last period.
  uint64_t replay_bytes() const;

 private:
  struct Noted {
    uint64_t replay_bytes = 0;
    bool can_checkpoint = false;
    uint64_t quiet_periods = 0;
  };

  const CheckpointOptions options_;
  mutable Mutex mutex_;
  std::map<replication::GroupId, Noted> noted_ ABSL_GUARDED_BY(mutex_);
  std::map<replication::GroupId, Noted> previous_ ABSL_GUARDED_BY(mutex_);
  uint64_t replay_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t table_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t debt_bytes_ ABSL_GUARDED_BY(mutex_) = 0;  // of tables, beyond what the periods allowed
  std::optional<Instant> looked_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_MAINTENANCE_CHECKPOINTER_H_
