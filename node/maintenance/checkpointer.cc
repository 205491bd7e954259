#include "node/maintenance/checkpointer.h"

#include <algorithm>
#include <utility>

namespace ringleader {
namespace {

// A quiet memtable is worth a flush from this part of `replay_bytes` on.
constexpr uint64_t kQuietBytesDivisor = 256;

}  // namespace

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

  replay_bytes_ = 0;
  for (auto& [group, noted] : noted_) {
    replay_bytes_ += noted.replay_bytes;
    if (const Noted& before = previous_[group]; before.replay_bytes == noted.replay_bytes)
      noted.quiet_periods = before.quiet_periods + 1;
  }
  previous_ = std::exchange(noted_, {});
  if (debt_bytes_ > 0) return std::nullopt;

  const bool is_excessive = replay_bytes_ > options_.replay_bytes;
  std::optional<replication::GroupId> largest;
  uint64_t most = is_excessive ? 0 : options_.replay_bytes / kQuietBytesDivisor;
  for (const auto& [group, noted] : previous_) {
    const bool is_due = is_excessive || noted.quiet_periods >= kQuietPeriods;
    if (!is_due || !noted.can_checkpoint || noted.replay_bytes <= most) continue;
    most = noted.replay_bytes;
    largest = group;
  }
  return largest;
}

uint64_t Checkpointer::replay_bytes() const {
  MutexLock lock(mutex_);
  return replay_bytes_;
}

}  // namespace ringleader
