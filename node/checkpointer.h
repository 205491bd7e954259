// Which memtable is written out before it is full, so that a start has little to apply again.
//
// What is only in memtables is applied from the log once more after a crash, and nobody is served
// before. Left to themselves they fill under any load, however light: a start would take the longer
// the longer the node had run. So while all of them together stand for more than `replay_bytes`,
// the largest is written out, one in each `period` at most. Under heavy load they fill faster than
// that, and little changes. What it costs: README.md, "Durability".
//
// Thread-safe.
#ifndef RINGLEADER_NODE_CHECKPOINTER_H_
#define RINGLEADER_NODE_CHECKPOINTER_H_

#include <cstdint>
#include <map>
#include <optional>

#include "common/clock.h"
#include "common/mutex.h"
#include "replication/types.h"

namespace ringleader {

struct CheckpointOptions {
  uint64_t replay_bytes = 4 << 20;
  Duration period = std::chrono::seconds(1);
};

class Checkpointer {
 public:
  explicit Checkpointer(const CheckpointOptions& options) : options_(options) {}

  // A replica's Store::replay_bytes. One that says nothing for a period is not counted.
  void Note(replication::GroupId group, uint64_t replay_bytes);
  // Whose memtable is to be written out now.
  std::optional<replication::GroupId> Choose(const Instant& now);

 private:
  const CheckpointOptions options_;
  Mutex mutex_;
  std::map<replication::GroupId, uint64_t> noted_ ABSL_GUARDED_BY(mutex_);
  std::optional<Instant> looked_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_CHECKPOINTER_H_
