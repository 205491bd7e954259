// RequestMeters counts the requests that a client sends to the cluster. The servers' RequestMetrics
// is not used, because applications would have to link prometheus-cpp for it. Thread-safe.
#ifndef RINGLEADER_CLIENT_CONNECTION_CLIENT_METRICS_H_
#define RINGLEADER_CLIENT_CONNECTION_CLIENT_METRICS_H_

#include <map>
#include <vector>

#include "common/base/mutex.h"
#include "common/metrics/counters.h"
#include "ringleader/data/v1/data.pb.h"
#include "ringleader/metrics.h"

namespace ringleader::client {

class CachedReads;

class RequestMeters {
 public:
  void Record(data::v1::Request::OperationCase operation, data::v1::Error error, Duration latency);
  std::vector<ClientMetric> Collect() const;

 private:
  struct Operation {
    std::map<data::v1::Error, uint64_t> results;
    StripedHistogram latency{LatencyBounds()};
  };

  mutable Mutex mutex_;
  std::map<int, Operation> operations_ ABSL_GUARDED_BY(mutex_);  // by field number in Request
};

void AppendCacheMetrics(const CachedReads& cache, const std::string& service,
                        std::vector<ClientMetric>& metrics);

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CONNECTION_CLIENT_METRICS_H_
