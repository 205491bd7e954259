// The first phase of a search. It estimates costs cell by cell, until further cells have stopped
// improving the best estimates, and keeps the entries that may be among the best. It reads no
// vectors. Not thread-safe.
#ifndef RINGLEADER_NODE_NEAREST_CELL_SCAN_H_
#define RINGLEADER_NODE_NEAREST_CELL_SCAN_H_

#include <cstdint>
#include <limits>
#include <optional>
#include <queue>
#include <utility>
#include <vector>

#include "node/nearest/cells.h"
#include "node/nearest/entry_table.h"

namespace ringleader::nearest {

inline constexpr size_t kRowsPerRead = 512;  // that take about the same time

class CellScan {
 public:
  // Looks for the best `width` entries, to a `depth` from ScanDepth. The other arguments must
  // outlive the scan.
  CellScan(const EntryTable& entries, const Cells& cells, const Query& query, const Point& point,
           size_t width, float depth);

  // Scans a bounded number of rows, and returns how many. Requires !done().
  size_t Advance();

  bool done() const { return !cell_.has_value(); }
  size_t width() const { return width_; }
  // Returns whether every entry that passes the filter is a candidate.
  bool kept_all() const { return matched_ < width_; }
  // Returns a cost that all the dropped entries almost surely exceed.
  float limit() const { return limit_; }
  std::vector<Estimate>& candidates() { return candidates_; }
  // Returns the depth that a finished audit needed to reach an entry.
  float DepthOf(Slot slot) const;

 private:
  void Offer(const Estimate& estimate);
  bool HasConverged() const;

  const EntryTable& entries_;
  const Cells& cells_;
  const Query& query_;
  const Point& point_;
  size_t width_;
  float depth_;
  size_t rows_scanned_ = 0;
  size_t cells_scanned_ = 0;
  size_t converged_after_ = 0;        // cells
  std::vector<uint16_t> late_cells_;  // those after that, in order
  Cells::Ranking ranking_;
  std::optional<size_t> cell_;   // the current one
  size_t rows_left_ = SIZE_MAX;  // in the current cell
  size_t matched_ = 0;
  std::vector<size_t> matched_after_;  // matched_ after each cell that had matches
  // A max-heap of the best estimated costs, each with its cell's position in matched_after_.
  std::vector<std::pair<float, size_t>> best_;
  // The last such position at which rounding may have kept an estimate out of best_.
  size_t last_tie_ = 0;
  std::priority_queue<float> upper_bounds_;  // the lowest ones
  float limit_ = std::numeric_limits<float>::infinity();
  std::vector<Estimate> candidates_;
  std::vector<uint32_t> rows_;
  Cells::Scratch scratch_;
};

}  // namespace ringleader::nearest

#endif  // RINGLEADER_NODE_NEAREST_CELL_SCAN_H_
