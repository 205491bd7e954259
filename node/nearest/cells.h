// The codes of a search structure, grouped into cells by the nearest of a fixed set of centroids.
//
// A code holds the signs of a point's offset from its centroid. It gives an unbiased estimate of a
// cost, with a known standard error (Gao and Long, "RaBitQ", SIGMOD 2024). Not thread-safe.
#ifndef RINGLEADER_NODE_NEAREST_CELLS_H_
#define RINGLEADER_NODE_NEAREST_CELLS_H_

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "node/nearest/centroids.h"
#include "node/nearest/entry_table.h"
#include "node/nearest/scan_depth.h"
#include "node/nearest/space.h"

namespace ringleader::nearest {

struct Estimate {
  float cost = 0;
  float error = 0;  // one standard deviation; always positive
  Slot slot = 0;
};

class Cells {
 public:
  // Buffers that a search reuses between calls of EstimateCosts.
  struct Scratch {
    float query_length = 0;
    Point offset;
    std::vector<uint64_t> planes;
    std::vector<float> products;
    std::vector<Estimate> estimates;
    float rounding_error = 0;  // the part of their errors that is due to floats
  };

  // The cells that a search has yet to scan, as a heap.
  struct RankedCell {
    float cost = 0;
    uint16_t cell = 0;
    bool is_bound = false;  // the exact cost is computed when the cell reaches the top
    bool operator<(const RankedCell& other) const { return cost > other.cost; }
  };
  using Ranking = std::vector<RankedCell>;

  Cells(Space space, Centroids centroids);

  void Put(Slot slot, Vector vector);
  // Removes a slot, if it is present. The last row of its cell takes its place, so a scan that goes
  // backwards misses no other entry.
  void Erase(Slot slot);

  Ranking Rank(const Point& query) const;
  // Removes the most promising cell from the ranking, and returns it.
  std::optional<size_t> TakeBest(const Point& query, Ranking& ranking) const;
  std::span<const Slot> SlotsOf(size_t cell) const { return cells_[cell].slots; }
  // Returns the entries that are too long for a code. Every search must read them.
  std::span<const Slot> outliers() const { return cells_.back().slots; }
  // Estimates the costs of some rows of a cell, which are counted from `first_row`.
  std::span<const Estimate> EstimateCosts(const Point& query, size_t cell, size_t first_row,
                                          std::span<const uint32_t> rows, Scratch& scratch) const;

  // Returns whether two entries almost surely have equal vectors.
  bool AreDuplicates(const Estimate& a, const Estimate& b) const {
    return a.cost == b.cost && a.error == b.error &&
           digest_of_slot_[a.slot] == digest_of_slot_[b.slot];
  }

  // Returns SIZE_MAX if the slot is absent.
  size_t CellOf(Slot slot) const {
    return slot < cell_of_slot_.size() ? size_t{cell_of_slot_[slot]} - 1 : SIZE_MAX;
  }
  ScanDepth& depth() const { return depth_; }
  const Space& space() const { return space_; }
  size_t bytes() const;

 private:
  struct Factors {
    float term = 0;   // the offset's product with itself, or with the centroid for dot products
    float scale = 0;  // the offset is approximated by its signs times this
  };
  struct Cell {
    std::vector<Slot> slots;
    std::vector<Factors> factors;
    std::vector<uint64_t> codes;
    float radius = 0;  // the longest offset that was ever put
  };

  const float* CentroidOf(size_t cell) const {
    return cell < centroids_.size() ? centroids_[cell] : origin_.data();
  }
  size_t words() const { return space_.size() / kWordBits; }
  void Resize(Cell& cell, size_t rows);

  Space space_;
  // One cell for each centroid, then one at the origin for Fit::kNoDirection, then the outliers.
  std::vector<Cell> cells_;
  Centroids centroids_;
  Point origin_;
  std::vector<uint16_t> cell_of_slot_;  // counted from 1; 0 if the slot is absent
  std::vector<uint32_t> row_of_slot_;
  std::vector<uint16_t> digest_of_slot_;
  size_t cell_bytes_ = 0;
  size_t puts_since_doubt_ = 0;
  mutable ScanDepth depth_;
};

}  // namespace ringleader::nearest

#endif  // RINGLEADER_NODE_NEAREST_CELLS_H_
