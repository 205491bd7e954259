// ClockOffsets estimates how far each node's time of day is from this coordinator's, from the times
// in their reports. A late report makes a clock look behind, so the highest recent offset counts.
//
// Not thread-safe.
#ifndef RINGLEADER_COORDINATOR_HEALTH_CLOCK_OFFSETS_H_
#define RINGLEADER_COORDINATOR_HEALTH_CLOCK_OFFSETS_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/env/clock.h"
#include "coordinator/metadata/metadata.h"

namespace ringleader::coordinator {

class ClockOffsets {
 public:
  // Clocks that differ by more than this raise a warning.
  static constexpr int64_t kToleranceMicros = 2'000'000;

  // `own_us` is this coordinator's time of day when the report arrived.
  void Record(uint64_t node, int64_t reported_us, int64_t own_us, const Instant& now);
  void Clear() { samples_.clear(); }

  // Returns the offset of most clocks, including this coordinator's, or 0 if it is within the
  // tolerance.
  int64_t MajorityMicros(const Instant& now) const;
  // Returns a time of day that the majority of the nodes has reported. It does not depend on this
  // coordinator's clock, which may just have jumped. Returns nothing without recent reports.
  std::optional<int64_t> ConfirmedMicros(const Instant& now) const;
  // Returns one sentence for each clock that differs from the majority.
  std::vector<std::string> Warnings(const Metadata& metadata, const Instant& now) const;

 private:
  struct Sample {
    Instant taken;
    int64_t offset_us = 0;
    int64_t reported_us = 0;
  };

  // Returns the offsets of the nodes that have reported for long enough.
  std::map<uint64_t, int64_t> Offsets(const Instant& now) const;

  std::map<uint64_t, std::deque<Sample>> samples_;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_HEALTH_CLOCK_OFFSETS_H_
