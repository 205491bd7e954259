#include "node/maintenance/checkpointer.h"

#include <algorithm>
#include <utility>

namespace ringleader {

void Checkpointer::Note(replication::GroupId group, uint64_t replay_bytes, bool can_checkpoint) {
  MutexLock lock(mutex_);
  noted_[group] = {replay_bytes, can_checkpoint};
}

std::optional<replication::GroupId> Checkpointer::Choose(const Instant& now, uint64_t table_bytes) {
  MutexLock lock(mutex_);
  if (looked_.has_value() && WaiterElapsed(*looked_, now) < options_.period) return std::nullopt;
  looked_ = now;
  debt_bytes_ += table_bytes - std::exchange(table_bytes_, table_bytes);
  debt_bytes_ = std::min(debt_bytes_, kDebtPeriodsMax * options_.table_bytes);
  debt_bytes_ -= std::min(debt_bytes_, options_.table_bytes);

  std::optional<replication::GroupId> largest;
  uint64_t most = 0;
  replay_bytes_ = 0;
  for (const auto& [group, noted] : std::exchange(noted_, {})) {
    replay_bytes_ += noted.replay_bytes;
    if (!noted.can_checkpoint || noted.replay_bytes <= most) continue;
    most = noted.replay_bytes;
    largest = group;
  }
  return replay_bytes_ > options_.replay_bytes && debt_bytes_ == 0 ? largest : std::nullopt;
}

uint64_t Checkpointer::replay_bytes() const {
  MutexLock lock(mutex_);
  return replay_bytes_;
}

}  // namespace ringleader
