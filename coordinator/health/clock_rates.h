// ClockRates compares the rates of the servers' monotonic clocks, on which all leases depend.
//
// Each echo lies between two readings of this coordinator's clock, so two echoes give a lower and
// an upper bound of a server's rate. Delays and pauses only widen the bounds, and so raise no
// alarm.
//
// Not thread-safe.
#ifndef RINGLEADER_COORDINATOR_HEALTH_CLOCK_RATES_H_
#define RINGLEADER_COORDINATOR_HEALTH_CLOCK_RATES_H_

#include <deque>
#include <map>
#include <optional>
#include <string>

#include "common/server/clock_echoes.h"

namespace ringleader::coordinator {

class ClockRates {
 public:
  // The largest difference that the measurements prove.
  struct Spread {
    double ratio = 0;  // 0.01: the fastest clock gains at least 1% on the slowest
    std::string fastest;
    std::string slowest;
    double allowed = 0;  // the lowest --clock-drift; 0 until a node has reported

    bool is_excessive() const { return allowed > 0 && ratio > allowed; }
    std::string Alarm() const;
  };

  // `clock` must outlive the object.
  explicit ClockRates(const Clock& clock) : clock_(clock), own_(clock) {}

  v1::ClockReading Probe() const { return own_.Read(); }
  // Takes an echo that has just arrived. `allowed` is a node's --clock-drift.
  void Record(const std::string& server, const v1::ClockEcho& echo, double allowed = 0);
  // The same for a reading in the response to a call that was sent at `probe`.
  void Record(const std::string& server, const v1::ClockReading& probe,
              const v1::ClockReading& reading);
  Spread Measure() const;

 private:
  // The middle two are by the server's clock.
  struct Sample {
    Instant probed, received, sent, arrived;
  };
  struct Server {
    int64_t started_ns = 0;
    double allowed = 0;
    std::deque<Sample> samples;  // never empty
  };

  const Clock& clock_;
  const ClockEchoes own_;
  std::map<std::string, Server> servers_;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_HEALTH_CLOCK_RATES_H_
