// Window bounds the bytes of the requests that run at once (docs/overload.md).
//
// It shrinks while most requests wait in the queues behind it, and otherwise grows while requests
// wait for it. The queue thus forms before the window, where a refusal is cheap. Time that a
// request spends on a disk, a lease or a lock is no queueing, and shrinks no window.
//
// Invariants:
//   1. The running bytes are the sum of what was taken and not returned.
//   2. The size stays between a floor and `bytes_max`, and two requests always have room.
//
// Not thread-safe.
#ifndef RINGLEADER_COMMON_FLOW_WINDOW_H_
#define RINGLEADER_COMMON_FLOW_WINDOW_H_

#include <cstdint>
#include <optional>

#include "common/env/clock.h"

namespace ringleader::flow {

class Window {
 public:
  // The window adapts at the end of each period, which lasts 0.1 to 1 s.
  struct Period {
    Duration length{0};
    double ended_per_second = 0;
    bool has_doubled = false;  // the requests that waited did so only because it was too small
  };

  Window(uint64_t bytes_max, const Instant& now);

  uint64_t bytes() const { return bytes_; }
  uint64_t running() const { return running_; }
  uint64_t running_bytes() const { return running_bytes_; }
  bool HasRoom() const;
  void Take(uint64_t bytes);
  // `queueing` is absent if the request shows nothing of the queues, as a failure or a cache hit.
  void Return(uint64_t bytes, std::optional<Duration> queueing);
  // Frees the places of all running requests, which must not be returned any more.
  void Forget() { running_ = running_bytes_ = 0; }
  // Returns the period if it has ended. `is_awaited` tells whether requests wait for room.
  std::optional<Period> Adapt(const Instant& now, bool is_awaited);

 private:
  struct Counts {
    uint64_t ended = 0;
    uint64_t samples = 0;
    uint64_t quick_samples = 0;
    uint64_t slow_samples = 0;
    uint64_t sampled_bytes = 0;
  };

  const uint64_t bytes_max_;
  uint64_t bytes_;
  uint64_t running_ = 0;
  uint64_t running_bytes_ = 0;
  Instant period_began_;
  Counts counts_;
  bool was_slow_ = false;  // in the period before
};

}  // namespace ringleader::flow

#endif  // RINGLEADER_COMMON_FLOW_WINDOW_H_
