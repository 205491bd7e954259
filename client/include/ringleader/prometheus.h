// ClientCollectable offers the metrics of a client to prometheus-cpp. Only a program that includes
// this header needs that library.
//
//   auto collectable = std::make_shared<ringleader::ClientCollectable>(*client);
//   exposer.RegisterCollectable(collectable);
//
// Thread-safe. The client must outlive it.
#ifndef RINGLEADER_CLIENT_INCLUDE_RINGLEADER_PROMETHEUS_H_
#define RINGLEADER_CLIENT_INCLUDE_RINGLEADER_PROMETHEUS_H_

#include <prometheus/collectable.h>
#include <prometheus/metric_family.h>

#include <vector>

#include "ringleader/client.h"

namespace ringleader {

class ClientCollectable : public prometheus::Collectable {
 public:
  explicit ClientCollectable(const Client& client) : client_(client) {}

  std::vector<prometheus::MetricFamily> Collect() const override {
    std::vector<prometheus::MetricFamily> families;
    for (const ClientMetric& metric : client_.metrics()) {
      prometheus::MetricFamily& family = families.emplace_back();
      family.name = metric.name;
      family.help = metric.help;
      family.type = TypeOf(metric.type);
      for (const ClientMetric::Series& series : metric.series) {
        prometheus::ClientMetric& out = family.metric.emplace_back();
        for (const auto& [name, value] : series.labels) out.label.push_back({name, value});
        out.counter.value = out.gauge.value = out.histogram.sample_sum = series.value;
        for (const auto& [bound, count] : series.buckets) {
          out.histogram.bucket.push_back({count, bound});
          out.histogram.sample_count = count;
        }
      }
    }
    return families;
  }

 private:
  static prometheus::MetricType TypeOf(ClientMetric::Type type) {
    if (type == ClientMetric::Type::kCounter) return prometheus::MetricType::Counter;
    return type == ClientMetric::Type::kGauge ? prometheus::MetricType::Gauge
                                              : prometheus::MetricType::Histogram;
  }

  const Client& client_;
};

}  // namespace ringleader

#endif  // RINGLEADER_CLIENT_INCLUDE_RINGLEADER_PROMETHEUS_H_
