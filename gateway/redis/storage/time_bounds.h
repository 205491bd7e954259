// TimeBounds estimates the nodes' time of day from their responses, which may have been delayed. A
// key expires by the earliest time, and its expiry is set by the latest. A lock therefore never
// ends early because a message was late.
//
// Not thread-safe.
#ifndef RINGLEADER_GATEWAY_REDIS_STORAGE_TIME_BOUNDS_H_
#define RINGLEADER_GATEWAY_REDIS_STORAGE_TIME_BOUNDS_H_

#include <cstdint>
#include <optional>

#include "common/env/clock.h"

namespace ringleader::redis {

class TimeBounds {
 public:
  explicit TimeBounds(const Clock& clock) : clock_(clock) {}

  // Takes the two times of a response to a request that was sent at `sent`.
  void Take(int64_t earliest_us, int64_t latest_us, const Instant& sent);

  // Returns a time that has passed, if a node has reported one recently.
  std::optional<int64_t> EarliestMillis() const;
  // Returns the earliest time as it was last reported, however long ago that was.
  int64_t ReportedMillis() const { return earliest_us_ / 1000; }
  // Returns a time that is not early: this machine's, if that lies within the bounds.
  int64_t LatestMillis() const;

 private:
  int64_t EarliestAt(const Instant& now) const;

  const Clock& clock_;
  int64_t earliest_us_ = 0;  // 0: no node has reported its time
  Instant received_;
  int64_t latest_us_ = 0;
  Instant sent_;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_STORAGE_TIME_BOUNDS_H_
