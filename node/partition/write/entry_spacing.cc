#include "node/partition/write/entry_spacing.h"

#include <algorithm>
#include <utility>

namespace ringleader {
namespace {

constexpr Duration kShortestCommitPeriod = std::chrono::seconds(10);
// Below this commit time, an overlap saves less than its further entries cost.
constexpr Duration kOverlappedCommitMin = std::chrono::milliseconds(1);
constexpr Duration kEntryGapMin = std::chrono::microseconds(400);
constexpr int kEntryGapsPerCommit = 7;
constexpr int kUsualCommitSamples = 8;

}  // namespace

void EntrySpacing::Committed(const Instant& proposed, const Instant& now) {
  const Duration took = WaiterElapsed(proposed, now);
  usual_ = usual_ == Duration(0) ? took : usual_ + (took - usual_) / kUsualCommitSamples;
  if (WaiterElapsed(period_began_, now) >= kShortestCommitPeriod) {
    period_began_ = now;
    shortest_before_ = std::exchange(shortest_, took);
  }
  shortest_ = std::min(shortest_, took);
}

// An entry may wait for the end of another's sync, so a slow disk alone can double the usual time.
std::optional<Duration> EntrySpacing::Gap() const {
  const Duration shortest = std::min({shortest_, shortest_before_, usual_});
  if (shortest < kOverlappedCommitMin || usual_ > shortest * 3) return std::nullopt;
  return std::max({kEntryGapMin, usual_ / kEntryGapsPerCommit, (usual_ - shortest) / 3});
}

}  // namespace ringleader
