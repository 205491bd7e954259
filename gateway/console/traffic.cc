#include "gateway/console/traffic.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/strip.h"
#include "common/env/random.h"
#include "common/metrics/metric_text.h"
#include "gateway/console/message_json.h"
#include "ringleader/coordinator/v1/gateways.pb.h"

namespace ringleader::console {
namespace {

using coordinator::v1::TrafficCounts;
using coordinator::v1::TrafficRequest;
using coordinator::v1::TrafficResponse;

constexpr Duration kTrafficReportPeriod = std::chrono::seconds(2);
constexpr Duration kTrafficCallTimeout = std::chrono::milliseconds(1500);
static_assert(kTrafficCallTimeout < kTrafficReportPeriod);

// Management calls are left out: the console makes them itself, and they would dominate the 99th
// percentile.
bool IsBucketOfItemRequests(absl::string_view line) {
  if (absl::ConsumePrefix(&line, "ringleader_dynamodb_request_duration_seconds_bucket")) {
    return absl::StrContains(line, "Item") || absl::StrContains(line, "Execute") ||
           absl::StrContains(line, "\"Query\"") || absl::StrContains(line, "\"Scan\"") ||
           absl::StrContains(line, "SearchVectors");
  }
  return absl::StartsWith(line, "ringleader_request_duration_seconds_bucket") ||
         absl::StartsWith(line, "ringleader_redis_command_duration_seconds_bucket");
}

TrafficCounts CountRequests(const std::string& metrics) {
  TrafficCounts counts;
  for (const double sum : SumSeries(metrics, LatencyBounds().size() + 1, IsBucketOfItemRequests))
    counts.add_requests_within(sum);
  return counts;
}

void ReportTrafficPeriodically(gateway::DataDoor& door,
                               const std::function<void(MetricSink&)>& collect,
                               uint64_t incarnation) {
  gateway::Worker& worker = door.worker(0);
  worker.executor().PostAfter(kTrafficReportPeriod, [&door, collect, incarnation] {
    ReportTrafficPeriodically(door, collect, incarnation);
  });
  if (worker.formation() == 0) return;
  MetricSink sink;
  collect(sink);
  door.metrics().Collect(sink);
  TrafficRequest report;
  report.set_incarnation(incarnation);
  TrafficCounts& counts = *report.mutable_counts() = CountRequests(sink.Text());
  const CacheStatistics cache = door.cache_statistics();
  counts.set_cache_hits(static_cast<double>(cache.hits));
  counts.set_cache_misses(static_cast<double>(cache.misses));
  // After a failure, the next report carries these counts too.
  worker.admin().Call<TrafficResponse>("/ringleader.coordinator.v1.Gateways/ReportTraffic", report,
                                       kTrafficCallTimeout,
                                       [](const absl::StatusOr<TrafficResponse>&) {});
}

}  // namespace

void ReportTraffic(gateway::DataDoor& door, std::function<void(MetricSink&)> collect) {
  door.worker(0).executor().Post([&door, given = std::move(collect)] {
    ReportTrafficPeriodically(door, given, SystemEntropy());
  });
}

void GetTrafficJson(gateway::Worker& worker, absl::AnyInvocable<void(const std::string&)> done) {
  if (worker.formation() == 0) return done("null");
  worker.admin().Call<TrafficResponse>(
      "/ringleader.coordinator.v1.Gateways/GetTraffic", TrafficRequest(), kTrafficCallTimeout,
      [reply = std::move(done)](const absl::StatusOr<TrafficResponse>& response) mutable {
        reply(response.ok() ? ResponseJson(*response).value_or("null") : "null");
      });
}

}  // namespace ringleader::console
