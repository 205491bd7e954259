// The threshold for slow requests, and the way in which the timing of a response reaches a
// protocol's reply.
#ifndef RINGLEADER_CLIENT_PROTOCOL_TIMING_H_
#define RINGLEADER_CLIENT_PROTOCOL_TIMING_H_

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>

#include "common/env/clock.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::client {

inline constexpr Duration kSlowRequestMin = std::chrono::milliseconds(10);

inline uint32_t TimingMicros(Duration elapsed) {
  return static_cast<uint32_t>(
      std::clamp<int64_t>(elapsed / std::chrono::microseconds(1), 0, UINT32_MAX));
}

// Returns the part of `elapsed` that a request has spent in queues. Waiting for a lease, a lock, a
// disk, a log entry or a new leader shows no overload. Retries do if the node has refused it.
inline Duration QueueingIn(Duration elapsed, const data::v1::Timing& timing) {
  using std::chrono::microseconds;
  // A sole voter reports only an estimate of its syncs, and not the rest of a commit.
  if (timing.disk_us() > 0 && timing.replication_us() == 0) return microseconds(timing.queue_us());
  return elapsed - microseconds(uint64_t{timing.lease_us()} + timing.lock_us() + timing.disk_us() +
                                timing.replication_us() +
                                (timing.overloaded_by() == 0 ? timing.retries_us() : 0));
}

// Returns whether a request comes from a client directly, and not from a gateway, a job or a node.
inline bool EntersCluster(const data::v1::Request& request) {
  return !request.relayed() && !request.unmetered() && !request.has_internal() &&
         !request.has_deliver_index() && !request.has_read_changes();
}

// TimingScope publishes the timing of a response to its thread while the response's callback runs.
// A reply that is completed in that callback has waited for this response last. Fast requests thus
// carry no state for tracing.
class TimingScope {
 public:
  // Takes the timing out of `response`.
  explicit TimingScope(data::v1::Response& response)
      : timing_(response.release_timing()), outer_(std::exchange(current_, timing_.get())) {}
  ~TimingScope() { current_ = outer_; }
  TimingScope(const TimingScope&) = delete;
  TimingScope& operator=(const TimingScope&) = delete;

  // Returns null outside the callback of a slow response.
  static const data::v1::Timing* current() { return current_; }

 private:
  static inline thread_local const data::v1::Timing* current_ = nullptr;

  const std::unique_ptr<const data::v1::Timing> timing_;
  const data::v1::Timing* const outer_;
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_PROTOCOL_TIMING_H_
