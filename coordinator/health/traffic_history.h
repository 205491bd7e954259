// TrafficHistory holds the last five minutes of the clients' requests to all coordinators,
// gateways and nodes, for the console's charts. It is not replicated, so it covers only the time in
// which this coordinator was the metadata leader.
//
// Each process reports its counters since its start. The growth between two reports is spread
// evenly over the time between them, so a lost or repeated report changes no total. Not
// thread-safe.
#ifndef RINGLEADER_COORDINATOR_HEALTH_TRAFFIC_HISTORY_H_
#define RINGLEADER_COORDINATOR_HEALTH_TRAFFIC_HISTORY_H_

#include <cstdint>
#include <map>
#include <optional>

#include "absl/functional/function_ref.h"
#include "common/env/clock.h"
#include "ringleader/coordinator/v1/gateways.pb.h"

namespace ringleader::coordinator {

class TrafficHistory {
 public:
  // Takes a report. Calls `node_load` once for each interval.
  void Take(const v1::TrafficRequest& report, const Instant& now,
            absl::FunctionRef<v1::Load()> node_load);
  // Returns the intervals for which every process has had the time to report.
  v1::TrafficResponse Describe(const Instant& now) const;

 private:
  struct Received {
    v1::TrafficCounts counts;
    Duration time;
  };

  void Advance(Duration time, absl::FunctionRef<v1::Load()> node_load);
  void Spread(const Received& before, const Received& after);

  // Times are readings of the raw clock.
  std::map<uint64_t, Received> reports_;                         // the newest of each incarnation
  std::map<Duration, v1::TrafficResponse::Interval> intervals_;  // by start
  Duration first_report_{0};                                     // after the last pause
  std::optional<Duration> last_report_;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_HEALTH_TRAFFIC_HISTORY_H_
