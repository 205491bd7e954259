// Gathering decides how long a get may wait for others to share its frame.
//
// With many nodes, each stream carries little, and the nodes' time goes into packets. A busy client
// gets new requests all the time, so a short wait fills its frames. A client counts as busy if many
// requests remained when the last answer came. A lone request, or one batch at a time, never waits.
//
// Not thread-safe.
#ifndef RINGLEADER_CLIENT_ROUTING_GATHERING_H_
#define RINGLEADER_CLIENT_ROUTING_GATHERING_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "common/env/clock.h"

namespace ringleader::client {

class Gathering {
 public:
  void NoteAnswer(size_t requests_left) { is_busy_ = requests_left >= kBusyRequestsMin; }
  void NoteGetTime(uint64_t table, Duration time) {
    Duration& usual = get_times_[table % get_times_.size()];
    usual += (time - usual) / kSmoothing;
  }

  Duration Wait(uint64_t table, size_t nodes) const {
    const Duration wait = std::min(get_times_[table % get_times_.size()] / kWaitsPerGet, kWaitMax);
    return is_busy_ && nodes >= kNodesMin && wait >= kWaitMin ? wait : Duration(0);
  }

 private:
  static constexpr size_t kBusyRequestsMin = 32;
  static constexpr size_t kNodesMin = 4;
  static constexpr int kSmoothing = 16;
  static constexpr int kWaitsPerGet = 10;
  static constexpr Duration kWaitMin = std::chrono::microseconds(50);  // a timer's precision
  static constexpr Duration kWaitMax = std::chrono::milliseconds(3);

  bool is_busy_ = false;
  // Moving averages by table, so that a table on a slow disk delays no table in memory.
  std::array<Duration, 64> get_times_{};
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_ROUTING_GATHERING_H_
