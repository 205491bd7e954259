// Places on the Earth as scores of a sorted set. A score interleaves 26 bits of the longitude with
// 26 of the latitude, as in Redis, so that a cell of any size is one range of scores. Thread-safe.
#ifndef RINGLEADER_REDIS_COMMANDS_GEOHASH_H_
#define RINGLEADER_REDIS_COMMANDS_GEOHASH_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ringleader::redis {

inline constexpr double kLatitudeMax = 85.05112878;  // the limit of the Mercator projection

// In degrees.
struct Place {
  double longitude = 0;
  double latitude = 0;
};

// A circle, or a box if it has a height. Lengths are in metres.
struct Area {
  Place centre;
  double radius = 0;  // of a box: half of its width
  std::optional<double> half_height;

  // Returns the distance from the centre, or nothing if the place is outside.
  std::optional<double> Reach(const Place& place) const;
  // Returns disjoint ranges of scores that cover the area, in order. Each excludes its end.
  std::vector<std::pair<double, double>> ScoreRanges() const;
};

double ScoreOfPlace(const Place& place);
// Returns the centre of the score's cell.
Place PlaceOfScore(double score);
// Returns the standard geohash, whose latitudes reach the poles.
std::string GeohashText(const Place& place);
double MetresBetween(const Place& a, const Place& b);

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_COMMANDS_GEOHASH_H_
