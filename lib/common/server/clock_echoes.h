// ClockEchoes is a server's part in the comparison of clock rates
// (coordinator/health/clock_rates.h).
//
// Not thread-safe.
#ifndef RINGLEADER_COMMON_SERVER_CLOCK_ECHOES_H_
#define RINGLEADER_COMMON_SERVER_CLOCK_ECHOES_H_

#include "common/env/clock.h"
#include "ringleader/coordinator/v1/process_state.pb.h"

namespace ringleader {

class ClockEchoes {
 public:
  // `clock` must outlive the object.
  explicit ClockEchoes(const Clock& clock) : clock_(clock), started_(clock.Now()) {}

  coordinator::v1::ClockReading Read() const {
    const Instant now = clock_.Now();
    coordinator::v1::ClockReading reading;
    reading.set_started_ns(started_.boot.count());
    reading.set_raw_ns(now.raw.count());
    reading.set_boot_ns(now.boot.count());
    return reading;
  }

  void TakeProbe(const coordinator::v1::ClockReading& probe) {
    *echo_.mutable_probe() = probe;
    *echo_.mutable_received() = Read();
  }

  // Returns the echo for a report that is sent now.
  const coordinator::v1::ClockEcho& Echo() {
    if (echo_.has_probe()) *echo_.mutable_sent() = Read();
    return echo_;
  }

 private:
  const Clock& clock_;
  const Instant started_;
  coordinator::v1::ClockEcho echo_;
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_SERVER_CLOCK_ECHOES_H_
