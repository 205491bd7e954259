#include "node/nearest/cells.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "node/nearest/growth.h"

namespace ringleader::nearest {
namespace {

// These cover the rounding and the underflow of floats. Entries that the floats cannot tell apart
// are then read.
constexpr float kRelativeError = 2e-7F;
constexpr float kLengthMin = 1e-15F;
constexpr size_t kEntriesPerDriftingPut = 50;

}  // namespace

Cells::Cells(Space space, Centroids centroids)
    : space_(std::move(space)),
      cells_(centroids.size() + 2),
      centroids_(std::move(centroids)),
      origin_(space_.size()) {
  CHECK_LT(cells_.size(), size_t{UINT16_MAX});
}

void Cells::Put(Slot slot, Vector vector) {
  const Kernels& kernels = space_.kernels();
  const size_t size = space_.size();
  Point point;
  const Space::Fit fit = space_.Map(vector, point);
  size_t number = cells_.size() - (fit == Space::Fit::kTooLong ? 1 : 2);
  if (fit == Space::Fit::kFits) number = centroids_.FindNearest(point).number;
  if (slot >= cell_of_slot_.size()) {
    ResizeTightly(cell_of_slot_, size_t{slot} + 1);
    ResizeTightly(row_of_slot_, size_t{slot} + 1);
    ResizeTightly(digest_of_slot_, size_t{slot} + 1);
  }
  digest_of_slot_[slot] = static_cast<uint16_t>(
      crc32c::Value({reinterpret_cast<const char*>(vector.data()), vector.size_bytes()}));
  if (++puts_since_doubt_ > cell_of_slot_.size() / kEntriesPerDriftingPut) {
    puts_since_doubt_ = 0;
    depth_.Doubt();
  }
  Cell& cell = cells_[number];
  // An entry that stays in its cell keeps its row, so that running searches still find it.
  if (cell_of_slot_[slot] != number + 1) {
    Erase(slot);
    cell_of_slot_[slot] = static_cast<uint16_t>(number + 1);
    row_of_slot_[slot] = static_cast<uint32_t>(cell.slots.size());
    Resize(cell, cell.slots.size() + 1);
    cell.slots.back() = slot;
  }
  const size_t row = row_of_slot_[slot];
  if (fit != Space::Fit::kFits) {
    cell.factors[row] = {.term = 1};  // the cost of a point at a right angle to the query
    return;
  }
  float* const offset = point.data();
  kernels.subtract(offset, CentroidOf(number), 1, size, offset);
  const double square = kernels.exact_product(offset, offset, size);
  const float magnitudes = kernels.encode(offset, size, &cell.codes[row * words()]);
  cell.factors[row] = {.term = space_.uses_products()
                                   ? kernels.product(offset, CentroidOf(number), size)
                                   : static_cast<float>(square),
                       .scale = magnitudes > 0 ? static_cast<float>(square / magnitudes) : 0};
  cell.radius = std::max(cell.radius, static_cast<float>(std::sqrt(square)));
}

void Cells::Erase(Slot slot) {
  if (slot >= cell_of_slot_.size() || cell_of_slot_[slot] == 0) return;
  Cell& cell = cells_[std::exchange(cell_of_slot_[slot], 0) - 1];
  const uint32_t row = row_of_slot_[slot];
  const size_t last = cell.slots.size() - 1;
  CHECK_EQ(cell.slots[row], slot);
  if (row != last) {
    cell.slots[row] = cell.slots[last];
    cell.factors[row] = cell.factors[last];
    std::copy_n(&cell.codes[last * words()], words(), &cell.codes[row * words()]);
    row_of_slot_[cell.slots[row]] = row;
  }
  Resize(cell, last);
}

Cells::Ranking Cells::Rank(const Point& query) const {
  const Kernels& kernels = space_.kernels();
  const size_t size = space_.size();
  // A long vector can have the best product although its centroid has not. This is the product of
  // the query with a well aligned offset of length 1.
  const auto reach = static_cast<float>(3 * LengthOf(query) / std::sqrt(size));
  const bool is_product = space_.uses_products();
  std::vector<float> bounds;
  if (!is_product) bounds = centroids_.LowerBounds(query);
  Ranking ranking(centroids_.size() + 1);
  bounds.resize(ranking.size());
  for (size_t i = 0; i < ranking.size(); ++i) {
    const float cost =
        is_product ? -kernels.product(query.data(), CentroidOf(i), size) - reach * cells_[i].radius
                   : bounds[i];
    ranking[i] = {cost, static_cast<uint16_t>(i), !is_product};
  }
  std::make_heap(ranking.begin(), ranking.end());
  return ranking;
}

std::optional<size_t> Cells::TakeBest(const Point& query, Ranking& ranking) const {
  while (!ranking.empty()) {
    std::pop_heap(ranking.begin(), ranking.end());
    const RankedCell best = ranking.back();
    ranking.pop_back();
    if (!best.is_bound) return best.cell;
    ranking.push_back(
        {space_.kernels().squared_distance(query.data(), CentroidOf(best.cell), query.size()),
         best.cell});
    std::push_heap(ranking.begin(), ranking.end());
  }
  return std::nullopt;
}

// For a query q, a centroid c and an offset r, only the last product of each line is estimated:
//   |q - c - r|^2 = |q - c|^2 + r.r - 2 (q - c).r
//   -q.(c + r)    = -q.c - w c.r - (q - w c).r, where the weight w makes q - w c shortest.
std::span<const Estimate> Cells::EstimateCosts(const Point& query, size_t cell, size_t first_row,
                                               std::span<const uint32_t> rows,
                                               Scratch& scratch) const {
  const Kernels& kernels = space_.kernels();
  const size_t size = space_.size();
  const auto square = [&](const float* a) {
    return kernels.product(a, a, size) + kLengthMin * kLengthMin;
  };
  const float* const centroid = CentroidOf(cell);
  const bool is_product = space_.uses_products();
  const float along = is_product ? kernels.product(query.data(), centroid, size) : 0;
  const float weight = is_product ? along / square(centroid) : 1;
  scratch.offset.resize(size);
  scratch.planes.resize(words() * kQueryBits);
  scratch.products.resize(std::max(rows.size(), scratch.products.size()));
  scratch.estimates.resize(scratch.products.size());
  kernels.subtract(query.data(), centroid, weight, size, scratch.offset.data());
  const float step = kernels.quantize(scratch.offset.data(), size, scratch.planes.data());
  kernels.code_products(scratch.planes.data(), &cells_[cell].codes[first_row * words()], size, rows,
                        scratch.products.data());

  if (scratch.query_length == 0) scratch.query_length = std::sqrt(square(query.data()));
  const float rounding = kRelativeError * scratch.query_length;
  const float offset_square = square(scratch.offset.data());
  const float length = std::sqrt(offset_square) + rounding;
  const float multiple = is_product ? 1 : 2;
  const float base_cost = is_product ? -along : offset_square;
  const float term_weight = is_product ? -weight : 1;
  const float base_error =
      rounding * (is_product ? std::sqrt(square(centroid)) : length) + kLengthMin * kLengthMin;
  scratch.rounding_error = base_error + kRelativeError * std::abs(base_cost);
  for (size_t i = 0; i < rows.size(); ++i) {
    const Factors factors = cells_[cell].factors[first_row + rows[i]];
    const float cost = base_cost + term_weight * factors.term -
                       multiple * step * factors.scale * scratch.products[i];
    scratch.estimates[i] = {.cost = cost,
                            .error = base_error + kRelativeError * std::abs(cost) +
                                     multiple * kCodeError * length * factors.scale,
                            .slot = cells_[cell].slots[first_row + rows[i]]};
  }
  return {scratch.estimates.data(), rows.size()};
}

size_t Cells::bytes() const {
  return sizeof(Cells) + space_.bytes() + cell_bytes_ + centroids_.bytes() +
         AllocatedBytes(cells_, origin_, cell_of_slot_, row_of_slot_, digest_of_slot_);
}

void Cells::Resize(Cell& cell, size_t rows) {
  cell_bytes_ -= AllocatedBytes(cell.slots, cell.factors, cell.codes);
  ResizeTightly(cell.slots, rows);
  ResizeTightly(cell.factors, rows);
  ResizeTightly(cell.codes, rows * words());
  cell_bytes_ += AllocatedBytes(cell.slots, cell.factors, cell.codes);
}

}  // namespace ringleader::nearest
