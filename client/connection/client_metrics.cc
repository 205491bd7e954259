#include "client/connection/client_metrics.h"

#include <array>
#include <charconv>
#include <cmath>
#include <limits>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "client/cache/cached_reads.h"

namespace ringleader {
namespace {

using SeriesLabels = std::vector<std::pair<std::string, std::string>>;

void AppendSample(const std::string& name, const SeriesLabels& labels, double value,
                  std::string& text) {
  text += name;
  const char* separator = "{";
  for (const auto& [label, content] : labels) {
    absl::StrAppend(&text, std::exchange(separator, ","), label, "=\"",
                    absl::StrReplaceAll(content, {{"\\", "\\\\"}, {"\"", "\\\""}, {"\n", "\\n"}}),
                    "\"");
  }
  std::array<char, 32> digits{};
  char* const end = std::to_chars(digits.data(), digits.data() + digits.size(), value).ptr;
  absl::StrAppend(&text, labels.empty() ? " " : "} ", std::string(digits.data(), end), "\n");
}

ClientMetric::Series SeriesInSeconds(const HistogramReading& reading, SeriesLabels labels) {
  ClientMetric::Series series{std::move(labels), static_cast<double>(reading.sum) / 1e9};
  uint64_t count = 0;
  for (size_t i = 0; i < reading.bounds.size(); ++i) {
    count += reading.counts[i];
    series.buckets.emplace_back(static_cast<double>(reading.bounds[i]) / 1e9, count);
  }
  series.buckets.emplace_back(std::numeric_limits<double>::infinity(), reading.count());
  return series;
}

}  // namespace

std::string PrometheusText(const std::vector<ClientMetric>& metrics) {
  constexpr std::array kTypeNames = {"counter", "gauge", "histogram"};
  std::string text;
  for (const ClientMetric& metric : metrics) {
    absl::StrAppend(&text, "# HELP ", metric.name, " ", metric.help, "\n# TYPE ", metric.name, " ",
                    kTypeNames[static_cast<size_t>(metric.type)], "\n");
    for (const ClientMetric::Series& series : metric.series) {
      if (series.buckets.empty()) {
        AppendSample(metric.name, series.labels, series.value, text);
        continue;
      }
      for (const auto& [bound, count] : series.buckets) {
        SeriesLabels labels = series.labels;
        labels.emplace_back("le", std::isinf(bound) ? "+Inf" : absl::StrCat(bound));
        AppendSample(metric.name + "_bucket", labels, static_cast<double>(count), text);
      }
      AppendSample(metric.name + "_sum", series.labels, series.value, text);
      AppendSample(metric.name + "_count", series.labels,
                   static_cast<double>(series.buckets.back().second), text);
    }
  }
  return text;
}

namespace client {

void RequestMeters::Record(data::v1::Request::OperationCase operation, data::v1::Error error,
                           Duration latency) {
  MutexLock lock(mutex_);
  Operation& meters = operations_[operation];
  ++meters.results[data::v1::Error_IsValid(error) ? error : data::v1::ERROR_INTERNAL];
  meters.latency.Observe(latency);
}

std::vector<ClientMetric> RequestMeters::Collect() const {
  ClientMetric requests{"ringleader_client_requests_total",
                        "Requests that the cache did not answer, by operation and result."};
  ClientMetric latencies{"ringleader_client_request_duration_seconds",
                         "The latency of those requests, with their retries.",
                         ClientMetric::Type::kHistogram};
  MutexLock lock(mutex_);
  for (const auto& [number, meters] : operations_) {
    const auto* const field = data::v1::Request::descriptor()->FindFieldByNumber(number);
    const std::string operation = field == nullptr ? "other" : std::string(field->name());
    for (const auto& [error, count] : meters.results) {
      const std::string result =
          error == data::v1::ERROR_NONE
              ? "ok"
              : absl::AsciiStrToLower(absl::StripPrefix(data::v1::Error_Name(error), "ERROR_"));
      requests.series.push_back(
          {{{"operation", operation}, {"result", result}}, static_cast<double>(count)});
    }
    latencies.series.push_back(SeriesInSeconds(meters.latency.Read(), {{"operation", operation}}));
  }
  return {std::move(requests), std::move(latencies)};
}

void AppendCacheMetrics(const CachedReads& cache, const std::string& service,
                        std::vector<ClientMetric>& metrics) {
  const auto add = [&metrics](absl::string_view end, const char* help, uint64_t value,
                              SeriesLabels labels = {}) {
    const std::string name = absl::StrCat("ringleader_client_cache_", end);
    if (metrics.empty() || metrics.back().name != name) {
      metrics.push_back(
          {name, help,
           name.ends_with("_total") ? ClientMetric::Type::kCounter : ClientMetric::Type::kGauge});
    }
    metrics.back().series.push_back({std::move(labels), static_cast<double>(value)});
  };
  const CacheStatistics now = cache.statistics();
  const char* const reads = "Gets and queries that the cache could have answered, by result.";
  add("reads_total", reads, now.hits, {{"result", "hit"}});
  add("reads_total", reads, now.misses, {{"result", "miss"}});
  const ReadSections::Section section(cache.memory().sections());
  for (const auto& [id, hits] : cache.memory().hits_by_table().Totals()) {
    if (const model::TableSchema* const table = cache.keys().FindTable(id)) {
      add("table_hits_total", "The hits of this service, by table or bucket.", hits,
          {{"service", service}, {"table", table->name}});
    }
  }
  for (size_t reason = 0; reason < kUncachedNames.size(); ++reason) {
    add("uncached_total", "Reads whose result was not cached, by reason.", cache.uncached(reason),
        {{"reason", kUncachedNames[reason]}});
  }
  add("granted_total", "Items and pages that were added to the cache.", now.inserted);
  add("joined_total", "Misses that shared the request of another miss.", now.joined);
  add("expired_total", "Misses of an entry whose lease had expired.", now.expired);
  add("invalidated_total", "Entries that left the cache because of a write.", now.invalidated);
  add("evicted_total", "Entries that left the cache to make room or were unused.", now.evicted);
  add("items", "Items and pages in the cache.", now.entries);
  add("bytes", "The memory that they use.", now.bytes);
}

}  // namespace client

}  // namespace ringleader
