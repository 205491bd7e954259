#include "node/checkpointer.h"

#include <utility>

namespace ringleader {

void Checkpointer::Note(replication::GroupId group, uint64_t replay_bytes) {
  MutexLock lock(mutex_);
  noted_[group] = replay_bytes;
}

std::optional<replication::GroupId> Checkpointer::Choose(const Instant& now) {
  MutexLock lock(mutex_);
  if (looked_.has_value() && WaiterElapsed(*looked_, now) < options_.period) return std::nullopt;
  looked_ = now;
  std::optional<replication::GroupId> largest;
  uint64_t most = 0, total = 0;
  for (const auto& [group, bytes] : std::exchange(noted_, {})) {
    total += bytes;
    if (bytes <= most) continue;
    most = bytes;
    largest = group;
  }
  return total > options_.replay_bytes ? largest : std::nullopt;
}

}  // namespace ringleader
