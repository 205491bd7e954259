#include "node/nearest/cell_scan.h"

#include <algorithm>
#include <cmath>

namespace ringleader::nearest {
namespace {

constexpr size_t kScannedRowsMax = 2048;
// The bounds of a cost, in standard errors from its estimate.
constexpr float kErrorsBelow = 3;
constexpr float kErrorsAbove = 2;
// A scan goes this many times as far as it needed to find its best estimates.
constexpr size_t kPatience = 3;
constexpr size_t kExtraCells = 4;
// One in this many of the best estimates may have been found later than that.
constexpr size_t kBestPerLate = 50;

}  // namespace

CellScan::CellScan(const EntryTable& entries, const Cells& cells, const Query& query,
                   const Point& point, size_t width, float depth)
    : entries_(entries),
      cells_(cells),
      query_(query),
      point_(point),
      width_(width),
      depth_(depth),
      ranking_(cells.Rank(point)),
      cell_(cells.TakeBest(point, ranking_)) {}

size_t CellScan::Advance() {
  const std::span<const Slot> slots = cells_.SlotsOf(*cell_);
  const size_t end = std::min(rows_left_, slots.size());
  const size_t count = std::min(end, kScannedRowsMax);
  rows_left_ = end - count;
  rows_scanned_ += count;
  entries_.Select(query_, slots.subspan(rows_left_, count), rows_);
  matched_ += rows_.size();
  if (!rows_.empty()) {
    for (const Estimate& estimate :
         cells_.EstimateCosts(point_, *cell_, rows_left_, rows_, scratch_)) {
      if (estimate.cost - kErrorsBelow * estimate.error <= limit_) Offer(estimate);
    }
  }
  if (rows_left_ > 0) return count;
  if (matched_ > (matched_after_.empty() ? 0 : matched_after_.back()))
    matched_after_.push_back(matched_);
  rows_left_ = SIZE_MAX;
  ++cells_scanned_;
  if (converged_after_ != 0) {
    late_cells_.push_back(static_cast<uint16_t>(*cell_));
  } else if (HasConverged()) {
    converged_after_ = cells_scanned_;
  }
  const bool is_done = converged_after_ != 0 && static_cast<float>(cells_scanned_) >=
                                                    depth_ * static_cast<float>(converged_after_);
  cell_ = is_done ? std::nullopt : cells_.TakeBest(point_, ranking_);
  return count;
}

float CellScan::DepthOf(Slot slot) const {
  const auto late = std::ranges::find(late_cells_, cells_.CellOf(slot));
  if (late == late_cells_.end()) return 1;
  return 1 +
         static_cast<float>(late - late_cells_.begin() + 1) / static_cast<float>(converged_after_);
}

void CellScan::Offer(const Estimate& estimate) {
  candidates_.push_back(estimate);
  const float upper_bound = estimate.cost + kErrorsAbove * estimate.error;
  if (upper_bound < limit_) {
    upper_bounds_.push(upper_bound);
    if (upper_bounds_.size() > width_) upper_bounds_.pop();
    if (upper_bounds_.size() == width_) limit_ = upper_bounds_.top();
  }
  if (best_.size() == width_) {
    if (std::abs(estimate.cost - best_.front().first) <= kErrorsBelow * scratch_.rounding_error)
      last_tie_ = matched_after_.size();
    if (estimate.cost >= best_.front().first) return;
    std::pop_heap(best_.begin(), best_.end());
    best_.pop_back();
  }
  best_.emplace_back(estimate.cost, matched_after_.size());
  std::push_heap(best_.begin(), best_.end());
}

// Progress counts only entries that pass the filter, so a selective filter makes the scan go
// further.
bool CellScan::HasConverged() const {
  // A shorter scan would save little, because reading the matches takes as long.
  if (rows_scanned_ < query_.count * kRowsPerRead) return false;
  if (best_.size() < width_ || kPatience * last_tie_ > matched_after_.size()) return false;
  size_t late = 0;
  for (const auto& [cost, cell] : best_) {
    const bool is_late = kPatience * (cell + 1) + kExtraCells > matched_after_.size() ||
                         2 * matched_after_[cell] > matched_;
    if (is_late && ++late > width_ / kBestPerLate) return false;
  }
  return true;
}

}  // namespace ringleader::nearest
