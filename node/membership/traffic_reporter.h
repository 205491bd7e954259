// TrafficReporter sends a node's request latencies, and the cache reads that applications have
// reported to it, to the metadata leader for the console's charts. The counts are totals, so a lost
// report is made up for by the next.
//
// Threads: it runs on `executor`, and is destroyed there.
#ifndef RINGLEADER_NODE_MEMBERSHIP_TRAFFIC_REPORTER_H_
#define RINGLEADER_NODE_MEMBERSHIP_TRAFFIC_REPORTER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/env/executor.h"
#include "common/metrics/metrics.h"
#include "common/net/unary_client.h"

namespace ringleader {

class TrafficReporter {
 public:
  struct Source {
    // Adds the node's metrics, or nothing while the cluster's version does not allow the report.
    std::function<void(MetricSink&)> collect;
    std::function<std::vector<std::string>()> coordinators;  // never returns an empty list
  };

  // `incarnation` is a random number.
  TrafficReporter(Network& network, Executor& executor, Source source, uint64_t incarnation);

 private:
  void ReportSoon();
  void Report();

  Executor& executor_;
  UnaryClient client_;
  const Source source_;
  const uint64_t incarnation_;
  const std::shared_ptr<bool> lifetime_ = std::make_shared<bool>();  // timers watch it
  size_t failures_ = 0;                                              // selects the coordinator
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_MEMBERSHIP_TRAFFIC_REPORTER_H_
