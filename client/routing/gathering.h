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
#include <cstddef>

#include "common/env/clock.h"

namespace ringleader::client {

class Gathering {
 public:
  void NoteAnswer(size_t requests_left) { is_busy_ = requests_left >= kBusyRequestsMin; }
  void NoteGetTime(Duration time) { get_time_ += (time - get_time_) / kSmoothing; }

  Duration Wait(size_t nodes) const {
    const Duration wait = std::min(get_time_ / kWaitsPerGet, kWaitMax);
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
  Duration get_time_{0};  // a moving average
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_ROUTING_GATHERING_H_
