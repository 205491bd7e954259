// EntrySpacing decides how soon a log entry may follow one that is still in flight.
//
// Overlapping entries save a wait when the network or the disk is the limit. When the processor is
// the limit, one entry at a time is better, because each then serves more writes. The commit times
// tell these cases apart: a delay is steady, and the queues of a busy processor are not.
//
// Not thread-safe.
#ifndef RINGLEADER_NODE_PARTITION_WRITE_ENTRY_SPACING_H_
#define RINGLEADER_NODE_PARTITION_WRITE_ENTRY_SPACING_H_

#include <optional>

#include "common/env/clock.h"

namespace ringleader {

class EntrySpacing {
 public:
  void Committed(const Instant& proposed, const Instant& now);
  // Returns the least time between two proposals, or nothing if entries should not overlap.
  std::optional<Duration> Gap() const;

 private:
  Duration usual_{0};
  // The shortest commit times of this period and of the one before.
  Duration shortest_ = Duration::max();
  Duration shortest_before_ = Duration::max();
  Instant period_began_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_WRITE_ENTRY_SPACING_H_
