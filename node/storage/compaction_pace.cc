#include "node/storage/compaction_pace.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace ringleader {
namespace {

constexpr double kThroughputMemorySeconds = 15;
// LevelDB compacts the level that is furthest over its size. Level 0 has the size of four files,
// level 1 of 10 MiB, and each other ten times the one before. A level 0 of ten files therefore has
// its turn when no level is more than 2.5 times its size.
constexpr double kLevelOneBytesCalm = 2.5 * (10 << 20);
constexpr double kLevelGrowth = 10;
constexpr double kCorrectionMin = 0.5;
constexpr double kCorrectionMax = 1.5;
constexpr double kShareMin = 0.001;

double SecondsOf(Duration duration) { return std::chrono::duration<double>(duration).count(); }

// Returns the bytes that compactions write until level 0 has its turn. A file that moves down is
// merged with its part of the next level, which is at most `overlap_max` times as large.
double DrainBytes(const StorageSize& levels, double overlap_max) {
  double pending = 0;
  double arriving = 0;
  double calm = kLevelOneBytesCalm;
  for (size_t level = 1; level + 1 < kStorageLevels; ++level, calm *= kLevelGrowth) {
    const double bytes = static_cast<double>(levels.bytes[level]) + arriving;
    arriving = std::max(bytes - calm, 0.0);
    const auto below = static_cast<double>(levels.bytes[level + 1]);
    if (arriving > 0) pending += arriving * (1 + std::min(below / bytes, overlap_max));
  }
  return pending;
}

// The memtable can still fill when level 0 is full. Half of it is a reserve.
double RoomBytes(const CompactionPace::Backlog& backlog) {
  const auto flush = static_cast<double>(backlog.flush_bytes);
  const double files = kLevelZeroFilesStop + 0.5 - static_cast<double>(backlog.levels.files[0]);
  return std::max(files * flush - static_cast<double>(backlog.filling_bytes), flush / 8);
}

}  // namespace

void CompactionPace::Measure(const Totals& totals, bool is_busy, Duration elapsed) {
  const Totals before = std::exchange(totals_, totals);
  const double seconds = SecondsOf(elapsed);
  input_rate_ = static_cast<double>(totals.input_bytes - before.input_bytes) / seconds;
  if (!std::exchange(was_busy_, is_busy) || !is_busy) return;
  const double kept = kThroughputMemorySeconds / (kThroughputMemorySeconds + seconds);
  busy_seconds_ = kept * busy_seconds_ + seconds;
  busy_bytes_ = kept * busy_bytes_ + static_cast<double>(totals.table_bytes - before.table_bytes);
  waited_seconds_ = kept * waited_seconds_ + SecondsOf(totals.disk_wait - before.disk_wait);
}

// Returns the bytes that compactions still write until level 0 is empty, without further input.
double CompactionPace::BytesLeft(const StorageSize& levels) {
  const uint64_t compacted = totals_.table_bytes - levels.bytes[0];
  if (std::exchange(level_zero_files_, levels.files[0]) > levels.files[0] || !cycle_.has_value())
    cycle_ = {DrainBytes(levels, kLevelGrowth), compacted};
  const auto done = static_cast<double>(static_cast<int64_t>(compacted - cycle_->compacted_bytes));
  const auto level_zero = static_cast<double>(levels.bytes[0]);
  return std::max(cycle_->drain_bytes + level_zero - done, DrainBytes(levels, 1) + level_zero / 2);
}

void CompactionPace::Adjust(const Backlog& backlog) {
  const double left = BytesLeft(backlog.levels);
  const auto files = static_cast<double>(backlog.levels.files[0]);
  if (share_ == 1 && files <= kLevelZeroFilesCalm) return;
  // The input is flushed, and compacted as well if it arrives before the turn of level 0.
  const auto level_zero = static_cast<double>(backlog.levels.bytes[0]);
  const double stored =
      files == 0 ? 1 : level_zero / files / static_cast<double>(backlog.flush_bytes);
  const double room = RoomBytes(backlog);
  const double added = room * stored * (left > level_zero ? 2 - level_zero / left : 1);
  const double pace = room * (busy_bytes_ / busy_seconds_) / std::max(left + added, 1.0);
  // The limit takes a part of a period to act, so a full correction would overshoot.
  const double correction = std::sqrt(pace / std::max(input_rate_, 1.0));
  share_ =
      std::clamp(share_ * std::clamp(correction, kCorrectionMin, kCorrectionMax), kShareMin, 1.0);
}

}  // namespace ringleader
