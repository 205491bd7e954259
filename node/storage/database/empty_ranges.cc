#include "node/storage/database/empty_ranges.h"

#include <algorithm>
#include <utility>

#include "common/probes/rare_branches.h"
#include "node/storage/leveldb_slice.h"

namespace ringleader {
namespace {

constexpr size_t kEmptyRangesMax = 128;

}  // namespace

uint64_t EmptyRanges::epoch() const {
  MutexLock lock(mutex_);
  return epoch_;
}

void EmptyRanges::BeginEpoch() {
  MutexLock lock(mutex_);
  ++epoch_;
}

bool EmptyRanges::Skip(uint64_t epoch, std::string& boundary, bool is_forward) const {
  MutexLock lock(mutex_);
  const auto after = is_forward ? ranges_.upper_bound(boundary) : ranges_.lower_bound(boundary);
  if (epoch != epoch_ || after == ranges_.begin()) return false;
  const auto& [start, range] = *std::prev(after);
  if (is_forward ? boundary >= range.limit : boundary > range.limit) return false;
  RARE_BRANCH("store: a read jumps over an empty range");
  boundary = is_forward ? range.limit : start;
  return true;
}

void EmptyRanges::Add(uint64_t epoch, model::KeyRange keys, int64_t cost) {
  MutexLock lock(mutex_);
  if (epoch != epoch_ || keys.empty()) return;
  auto overlap = ranges_.lower_bound(keys.start);
  if (overlap != ranges_.begin() && std::prev(overlap)->second.limit >= keys.start) --overlap;
  int64_t saved = 0;
  while (overlap != ranges_.end() && overlap->first <= keys.limit) {
    keys = {std::min(keys.start, overlap->first), std::max(keys.limit, overlap->second.limit)};
    saved = std::max(saved, overlap->second.cost);
    overlap = ranges_.erase(overlap);
  }
  ranges_[std::move(keys.start)] = {std::move(keys.limit), saved + cost};
  DropCheapest();
}

void EmptyRanges::DropCheapest() {
  if (ranges_.size() <= kEmptyRangesMax) return;
  ranges_.erase(
      std::ranges::min_element(ranges_, {}, [](const auto& each) { return each.second.cost; }));
}

// Puts tend to rise, so the part above one loses half of its worth, and does not last for long.
void EmptyRanges::Put(absl::string_view key) {
  auto below = ranges_.upper_bound(key);
  if (below == ranges_.begin() || key >= (--below)->second.limit) return;
  Range above{std::exchange(below->second.limit, std::string(key)), below->second.cost / 2};
  if (below->first == key) ranges_.erase(below);
  std::string start = std::string(key) + '\0';
  if (start < above.limit && above.cost >= cost_min_) ranges_[std::move(start)] = std::move(above);
  DropCheapest();
}

void EmptyRanges::Written(const leveldb::WriteBatch& batch) {
  MutexLock lock(mutex_);
  ++epoch_;
  if (ranges_.empty()) return;
  ForEachWrite(batch, [this](absl::string_view key, absl::string_view, bool is_deletion)
                          ABSL_NO_THREAD_SAFETY_ANALYSIS {
                            if (!is_deletion) Put(key);
                          });
}

void EmptyRanges::Written(WriteBuffer::Cursor writes) {
  MutexLock lock(mutex_);
  ++epoch_;
  for (auto range = ranges_.begin(); range != ranges_.end();) {
    const auto is_inside = [&] {
      return writes.version() != nullptr && writes.version()->key() < range->second.limit;
    };
    writes.Seek(range->first, /*is_forward=*/true);
    while (is_inside() && writes.version()->is_deletion) writes.Step(/*is_forward=*/true);
    if (is_inside()) {
      Put(writes.version()->key());
      range = ranges_.upper_bound(writes.version()->key());
    } else {
      ++range;
    }
  }
}

}  // namespace ringleader
