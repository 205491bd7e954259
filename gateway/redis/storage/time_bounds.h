// TimeBounds estimates the nodes' time of day from their responses, which may have been delayed. A
// key expires by the earliest time, and its expiry is set by the latest. A lock therefore never
// ends early because a message was late.
//
// Thread-safe.
#ifndef RINGLEADER_GATEWAY_REDIS_STORAGE_TIME_BOUNDS_H_
#define RINGLEADER_GATEWAY_REDIS_STORAGE_TIME_BOUNDS_H_

#include <cstdint>
#include <optional>

#include "common/base/mutex.h"
#include "common/env/clock.h"

namespace ringleader::redis {

class TimeBounds {
 public:
  explicit TimeBounds(const Clock& clock) : clock_(clock) {}

  // Takes the two times of a response to a request that was sent at `sent`. Returns the new
  // earliest time in milliseconds.
  int64_t Take(int64_t earliest_us, int64_t latest_us, const Instant& sent);

  // Returns a time that has passed, if a node has reported one recently.
  std::optional<int64_t> EarliestMillis() const;
  // Returns a time that is not early: this machine's, if that lies within the bounds.
  int64_t LatestMillis() const;

 private:
  int64_t EarliestAt(const Instant& now) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Clock& clock_;
  mutable Mutex mutex_;
  int64_t earliest_us_ ABSL_GUARDED_BY(mutex_) = 0;  // 0: no node has reported its time
  Instant received_ ABSL_GUARDED_BY(mutex_);
  int64_t latest_us_ ABSL_GUARDED_BY(mutex_) = 0;
  Instant sent_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_STORAGE_TIME_BOUNDS_H_
