// The metrics of a client, as plain data (docs/cache.md). To serve them:
//
//   std::string body = ringleader::PrometheusText(client->metrics());
//
// ringleader/prometheus.h has an adapter for programs that use prometheus-cpp.
#ifndef RINGLEADER_CLIENT_INCLUDE_RINGLEADER_METRICS_H_
#define RINGLEADER_CLIENT_INCLUDE_RINGLEADER_METRICS_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace ringleader {

struct ClientMetric {
  enum class Type { kCounter, kGauge, kHistogram };
  struct Series {
    std::vector<std::pair<std::string, std::string>> labels = {};
    double value = 0;  // of a histogram: the sum of its observations
    // A histogram's upper bounds and cumulative counts. The last bound is infinite.
    std::vector<std::pair<double, uint64_t>> buckets = {};
  };

  std::string name = {};
  std::string help = {};
  Type type = Type::kCounter;
  std::vector<Series> series = {};
};

// Returns the metrics in the text format of Prometheus, version 0.0.4.
std::string PrometheusText(const std::vector<ClientMetric>& metrics);

}  // namespace ringleader

#endif  // RINGLEADER_CLIENT_INCLUDE_RINGLEADER_METRICS_H_
