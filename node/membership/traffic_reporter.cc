#include "node/membership/traffic_reporter.h"

#include <utility>

#include "absl/strings/match.h"
#include "common/metrics/counters.h"
#include "common/metrics/metric_text.h"
#include "ringleader/coordinator/v1/gateways.pb.h"

namespace ringleader {
namespace {

// The period is the one that coordinator/health/traffic_history.cc expects.
constexpr Duration kNodeTrafficPeriod = std::chrono::seconds(2);
constexpr Duration kNodeTrafficTimeout = std::chrono::milliseconds(1500);
static_assert(kNodeTrafficTimeout < kNodeTrafficPeriod);

}  // namespace

TrafficReporter::TrafficReporter(Network& network, Executor& executor, Source source,
                                 uint64_t incarnation)
    : executor_(executor),
      client_(network, executor),
      source_(std::move(source)),
      incarnation_(incarnation) {
  ReportSoon();
}

void TrafficReporter::ReportSoon() {
  executor_.PostAfter(kNodeTrafficPeriod, [this, lifetime = std::weak_ptr(lifetime_)] {
    if (lifetime.expired()) return;
    ReportSoon();
    Report();
  });
}

void TrafficReporter::Report() {
  MetricSink sink;
  source_.collect(sink);
  const std::string metrics = sink.Text();
  if (metrics.empty()) return;
  const auto sums = [&metrics](absl::string_view series, size_t count) {
    return SumSeries(metrics, count,
                     [series](absl::string_view line) { return absl::StartsWith(line, series); });
  };
  coordinator::v1::TrafficRequest report;
  report.set_incarnation(incarnation_);
  coordinator::v1::TrafficCounts& counts = *report.mutable_counts();
  for (const double sum :
       sums("ringleader_request_duration_seconds_bucket", LatencyBounds().size() + 1))
    counts.add_node_requests_within(sum);
  counts.set_application_hits(sums("ringleader_cache_application_hits_total", 1).front());
  counts.set_application_misses(sums("ringleader_cache_application_misses_total", 1).front());
  const std::vector<std::string> coordinators = source_.coordinators();
  client_.Call(coordinators[failures_ % coordinators.size()],
               "/ringleader.coordinator.v1.Gateways/ReportTraffic", report.SerializeAsString(),
               {.timeout = kNodeTrafficTimeout, .connection = "membership"},
               [this](const absl::StatusOr<std::string>& answer) {
                 coordinator::v1::TrafficResponse response;
                 if (!answer.ok() || !response.ParseFromString(*answer) ||
                     response.outcome().error() != coordinator::v1::ERROR_NONE)
                   ++failures_;
               });
}

}  // namespace ringleader
