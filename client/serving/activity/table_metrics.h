// TableMetrics counts the requests of each table where they enter the cluster, for Prometheus.
//
// Every table is counted, but a scrape shows at most kShownMax of them: first those whose requests
// have lately failed, been throttled or been slow, and then the busiest. Idle tables fill the rest
// with zeros, so that their first requests show in a rate. A table that is shown again continues
// its counts. Names that are not in the map get no counts, so clients cannot add series.
//
// Thread-safe.
#ifndef RINGLEADER_CLIENT_SERVING_ACTIVITY_TABLE_METRICS_H_
#define RINGLEADER_CLIENT_SERVING_ACTIVITY_TABLE_METRICS_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "common/base/mutex.h"
#include "common/metrics/metrics.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::serving {

enum class TableResult : uint8_t { kClientError, kThrottled, kServerError, kOk };
enum class TableAccess : uint8_t { kRead, kWrite };
// A hit in a gateway's cache is also a request, and one in an application's cache is not.
enum class HitPlace : uint8_t { kApplication, kGateway };

// Returns nothing for an error that only makes the client try another route. A canceled transaction
// has the worst result of its actions.
std::optional<TableResult> TableResultOf(const data::v1::Response& response);
TableAccess TableAccessOf(const data::v1::Request& request);

// TableCounts holds the requests of one table.
class TableCounts {
 public:
  TableCounts();

  void Record(TableAccess access, TableResult result, Duration elapsed);
  void AddHits(HitPlace place, uint64_t hits) { hits_[static_cast<size_t>(place)].Add(hits); }
  // Returns a growing number, to which a request in trouble adds much more than another.
  double Weight() const;
  void Collect(const std::string& table, MetricSink& sink) const;

 private:
  StripedCounter successes_;
  std::array<StripedHistogram, 2> latency_;  // by TableAccess
  std::array<StripedCounter, 2> hits_;       // by HitPlace
  std::array<std::atomic<uint64_t>, static_cast<size_t>(TableResult::kOk)> errors_{};
  std::atomic<uint64_t> troubles_{0};
};

class TableMetrics {
 public:
  static constexpr size_t kShownMax = 200;

  void ApplyMap(const coordinator::v1::MapUpdate& update);
  // These return null for an unknown or reserved table. A transaction counts for its first table.
  std::shared_ptr<TableCounts> Find(absl::string_view name);
  std::shared_ptr<TableCounts> Find(const data::v1::Request& request);
  void AddHits(uint64_t id, HitPlace place, uint64_t hits);
  void Collect(const Instant& now, MetricSink& sink);

 private:
  struct Table {
    std::string name;
    std::shared_ptr<TableCounts> counts = nullptr;  // null before the first request
    double weight = 0;                              // at the last scrape
    double score = 0;                               // the weight's recent growth
    bool is_shown = false;
  };

  std::shared_ptr<TableCounts> CountsOf(uint64_t id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Mutex mutex_;
  std::map<uint64_t, Table> tables_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, uint64_t, std::less<>> ids_ ABSL_GUARDED_BY(mutex_);
  Instant collected_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader::serving

#endif  // RINGLEADER_CLIENT_SERVING_ACTIVITY_TABLE_METRICS_H_
