#include "node/membership/traffic_reporter.h"

#include <memory>
#include <utility>

#include "absl/strings/match.h"
#include "common/metrics/counters.h"
#include "common/metrics/metric_text.h"
#include "common/net/unary_client.h"
#include "ringleader/coordinator/v1/gateways.pb.h"

namespace ringleader {
namespace {

// The period is the one that coordinator/health/traffic_history.cc expects.
constexpr Duration kNodeTrafficPeriod = std::chrono::seconds(2);
constexpr Duration kNodeTrafficTimeout = std::chrono::milliseconds(1500);
static_assert(kNodeTrafficTimeout < kNodeTrafficPeriod);

class TrafficReporter {
 public:
  TrafficReporter(Network& network, Executor& executor, TrafficSources sources,
                  uint64_t incarnation)
      : client_(network, executor), sources_(std::move(sources)), incarnation_(incarnation) {}

  void Report() {
    coordinator::v1::TrafficRequest report;
    report.set_incarnation(incarnation_);
    *report.mutable_counts() = Count();
    client_.Call(ChooseCoordinator(), "/ringleader.coordinator.v1.Gateways/ReportTraffic",
                 report.SerializeAsString(),
                 {.timeout = kNodeTrafficTimeout, .connection = "membership"},
                 [this](const absl::StatusOr<std::string>& answer) {
                   coordinator::v1::TrafficResponse response;
                   if (!answer.ok() || !response.ParseFromString(*answer) ||
                       response.outcome().error() != coordinator::v1::ERROR_NONE)
                     ++failures_;
                 });
  }

 private:
  coordinator::v1::TrafficCounts Count() const {
    MetricSink sink;
    sources_.data.metrics().Collect(sink);
    const auto is_bucket = [](absl::string_view line) {
      return absl::StartsWith(line, "ringleader_request_duration_seconds_bucket");
    };
    coordinator::v1::TrafficCounts counts;
    for (const double sum : SumSeries(sink.Text(), LatencyBounds().size() + 1, is_bucket))
      counts.add_node_requests_within(sum);
    counts.set_application_hits(static_cast<double>(sources_.cache.application_hits.value()));
    counts.set_application_misses(static_cast<double>(sources_.cache.application_misses.value()));
    return counts;
  }

  const std::string& ChooseCoordinator() {
    const std::vector<std::string> learned = sources_.metadata.coordinators();
    if (!learned.empty()) sources_.coordinators.assign(learned.begin(), learned.end());
    return sources_.coordinators[failures_ % sources_.coordinators.size()];
  }

  UnaryClient client_;
  TrafficSources sources_;
  const uint64_t incarnation_;
  size_t failures_ = 0;
};

// The pending timer owns the reporter, so stopping the executor destroys it.
void ScheduleTrafficReport(Executor& executor, std::unique_ptr<TrafficReporter> reporter) {
  executor.PostAfter(kNodeTrafficPeriod, [&executor, owned = std::move(reporter)]() mutable {
    owned->Report();
    ScheduleTrafficReport(executor, std::move(owned));
  });
}

}  // namespace

void ReportNodeTraffic(Network& network, Executor& executor, TrafficSources sources,
                       uint64_t incarnation) {
  ScheduleTrafficReport(executor, std::make_unique<TrafficReporter>(
                                      network, executor, std::move(sources), incarnation));
}

}  // namespace ringleader
