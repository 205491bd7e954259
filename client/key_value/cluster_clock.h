// ClusterClock is a machine's clock with the cluster's time of day, which each update of the map
// brings. Until the first one, it has the machine's own time of day.
//
// A message can only be late, so a later time counts at once. An earlier one counts after several
// messages have agreed on it, which the backlog of a paused process cannot do.
//
// Threads: one thread calls Take, and any may read.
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
};

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_CLUSTER_CLOCK_H_
