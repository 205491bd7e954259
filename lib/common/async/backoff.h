// Backoff gives the pauses between the attempts of an operation that keeps failing. A value.
#ifndef RINGLEADER_COMMON_ASYNC_BACKOFF_H_
#define RINGLEADER_COMMON_ASYNC_BACKOFF_H_

#include <algorithm>

#include "common/env/clock.h"
#include "common/env/random.h"

namespace ringleader::async {

class Backoff {
 public:
  constexpr Backoff(Duration first, Duration longest) : first_(first), longest_(longest) {}

  // Notes a failure. Returns twice the previous pause, up to the longest.
  Duration Next() { return pause_ = std::clamp(2 * pause_, first_, longest_); }
  // Also takes up to a quarter off, so that many operations that failed together do not retry
  // together.
  Duration Next(Random& random) {
    const Duration pause = Next();
    return pause - Duration(random.Between(0, pause.count() / 4));
  }
  // Notes a failure that is unlikely to end soon.
  Duration Longest() { return pause_ = longest_; }
  // Returns the pause after so many failures in a row, for an owner that counts them itself.
  Duration After(int failures) const {
    Backoff fresh(first_, longest_);
    for (; failures > 0 && fresh.pause_ < longest_; --failures) fresh.Next();
    return fresh.pause_;
  }
  // Returns the pause for the last failure, or zero.
  Duration pause() const { return pause_; }
  void Reset() { pause_ = Duration(0); }
  bool is_failing() const { return pause_ > Duration(0); }

 private:
  Duration first_;
  Duration longest_;
  Duration pause_{0};
};

}  // namespace ringleader::async

#endif  // RINGLEADER_COMMON_ASYNC_BACKOFF_H_
