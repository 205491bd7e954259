#include "redis/commands/geohash.h"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <set>

namespace ringleader::redis {
namespace {

constexpr int kCoordinateBits = 26;
constexpr double kCellsPerAxis = 1 << kCoordinateBits;
constexpr double kEarthRadiusMetres = 6372797.560856;  // the value that Redis uses
constexpr double kRadiansPerDegree = std::numbers::pi / 180;

// The result is out of range if `degrees` is.
int64_t CellAlong(double degrees, double limit) {
  return static_cast<int64_t>(std::floor((degrees + limit) / (2 * limit) * kCellsPerAxis));
}

uint64_t InterleaveCells(uint64_t column, uint64_t row) {
  uint64_t bits = 0;
  for (int bit = 0; bit <= kCoordinateBits; ++bit)
    bits |= (column >> bit & 1) << (2 * bit + 1) | (row >> bit & 1) << (2 * bit);
  return bits;
}

double CentreAlong(uint64_t bits, double limit) {
  uint64_t cell = 0;
  for (int bit = 0; bit <= kCoordinateBits; ++bit) cell |= (bits >> (2 * bit) & 1) << bit;
  const auto edge = [limit](uint64_t number) {
    return -limit + static_cast<double>(number) / kCellsPerAxis * (2 * limit);
  };
  return std::min((edge(cell) + edge(cell + 1)) / 2, limit);
}

}  // namespace

double ScoreOfPlace(const Place& place) {
  return static_cast<double>(
      InterleaveCells(CellAlong(place.longitude, 180), CellAlong(place.latitude, kLatitudeMax)));
}

Place PlaceOfScore(double score) {
  const auto bits = static_cast<uint64_t>(std::clamp(score, 0.0, 0x1p63));
  return {CentreAlong(bits >> 1, 180), CentreAlong(bits, kLatitudeMax)};
}

std::string GeohashText(const Place& place) {
  const uint64_t bits =
      InterleaveCells(CellAlong(place.longitude, 180), CellAlong(place.latitude, 90));
  std::string text;
  for (int shift = 2 * kCoordinateBits - 5; shift >= 0; shift -= 5)
    text.push_back("0123456789bcdefghjkmnpqrstuvwxyz"[bits >> shift & 0x1f]);
  return text + "0";
}

// The haversine formula.
double MetresBetween(const Place& a, const Place& b) {
  const auto half_sine = [](double from, double to) {
    return std::sin((to * kRadiansPerDegree - from * kRadiansPerDegree) / 2);
  };
  const double north = half_sine(a.latitude, b.latitude);
  const double east = half_sine(a.longitude, b.longitude);
  const double scale =
      std::cos(a.latitude * kRadiansPerDegree) * std::cos(b.latitude * kRadiansPerDegree);
  return 2 * kEarthRadiusMetres *
         std::asin(std::min(1.0, std::sqrt(north * north + scale * east * east)));
}

std::optional<double> Area::Reach(const Place& place) const {
  const double distance = MetresBetween(centre, place);
  const Place corner = {centre.longitude, place.latitude};
  const bool is_inside = half_height.has_value() ? MetresBetween(centre, corner) <= *half_height &&
                                                       MetresBetween(corner, place) <= radius
                                                 : distance <= radius;
  return is_inside ? std::make_optional(distance) : std::nullopt;
}

std::vector<std::pair<double, double>> Area::ScoreRanges() const {
  constexpr double kMarginDegrees = 1e-5;  // more than one cell
  constexpr int64_t kCellsAcrossMax = 4;
  const double rise =
      std::min(half_height.value_or(radius) / kEarthRadiusMetres / kRadiansPerDegree, 180.0);
  const double south = std::max(centre.latitude - rise - kMarginDegrees, -kLatitudeMax);
  const double north = std::min(centre.latitude + rise + kMarginDegrees, kLatitudeMax);
  // A degree of longitude is shortest at the latitude nearest to a pole.
  const double sine = std::sin(std::min(radius / kEarthRadiusMetres, std::numbers::pi) / 2) /
                      std::cos(std::max(-south, north) * kRadiansPerDegree);
  const double run = 2 * std::asin(std::min(sine, 1.0)) / kRadiansPerDegree + kMarginDegrees;
  const int64_t west = CellAlong(centre.longitude - run, 180);
  const int64_t east = CellAlong(centre.longitude + run, 180);
  const int64_t low = CellAlong(south, kLatitudeMax);
  const int64_t high = CellAlong(north, kLatitudeMax);
  int shift = 0;
  while (std::max(east - west, high - low) >> shift >= kCellsAcrossMax) ++shift;
  std::set<uint64_t> cells;
  const int64_t columns = int64_t{1} << (kCoordinateBits - shift);
  for (int64_t column = west >> shift; column <= east >> shift; ++column) {
    for (int64_t row = low >> shift; row <= high >> shift; ++row) {
      cells.insert(InterleaveCells(column & (columns - 1), row));
      // A longitude of exactly 180 has a column of its own.
      if (column == columns || column == 0) cells.insert(InterleaveCells(columns, row));
    }
  }
  std::vector<std::pair<double, double>> ranges;
  for (const uint64_t cell : cells) {
    ranges.emplace_back(static_cast<double>(cell << (2 * shift)),
                        static_cast<double>((cell + 1) << (2 * shift)));
  }
  return ranges;
}

}  // namespace ringleader::redis
