// ClusterClock is a machine's clock with the cluster's time of day, which each update of the map
// brings. Until the first one, it has the machine's own time of day.
//
// A message can only be late, so a later time counts at once. An earlier one counts after several
// messages have agreed on it, which the backlog of a paused process cannot do.
//
// That time lags by the delay of the messages, which has no bound. Only a round trip shows which
// time the cluster cannot have reached, so a lifetime is certain to last only after one.
//
// Threads: one thread calls Take, and any may call the rest.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_CLUSTER_CLOCK_H_
#define RINGLEADER_CLIENT_KEY_VALUE_CLUSTER_CLOCK_H_

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

#include "common/env/clock.h"

namespace ringleader::key_value {

class ClusterClock final : public Clock {
 public:
  explicit ClusterClock(const Clock& own) : own_(own) {}

  // Takes the time of a map update, which is 0 if it has none.
  void Take(int64_t time_us);
  // Takes Response.latest_time_us of a request that was sent at `sent`.
  void TakeRoundTrip(const Instant& sent, int64_t latest_us);
  // Returns a time that the cluster has not passed. Returns nothing without a recent round trip.
  std::optional<int64_t> LatestMicros() const;

  Instant Now() const override { return own_.Now(); }
  Instant HolderNow() const override { return own_.HolderNow(); }
  std::string BootId() const override { return own_.BootId(); }
  int64_t WallMicros() const override;

 private:
  static constexpr int64_t kUnknown = INT64_MIN;
  // The messages since the last one that was not earlier than this clock.
  struct Earlier {
    Instant first;
    int64_t offset_us = 0;  // the highest
  };

  const Clock& own_;
  std::atomic<int64_t> offset_us_ = kUnknown;  // from the boot-time clock
  std::optional<Earlier> earlier_;
  // Of the last round trip. Each is valid alone, so a reader may mix those of two round trips.
  std::atomic<int64_t> latest_offset_us_ = kUnknown;  // from a boot-time clock that runs fast
  std::atomic<int64_t> sent_boot_us_ = 0;
};

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_CLUSTER_CLOCK_H_
