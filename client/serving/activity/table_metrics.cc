#include "client/serving/activity/table_metrics.h"

#include <algorithm>
#include <cmath>
#include <utility>
#include <vector>

#include "client/protocol/transactions.h"
#include "model/large_items.h"

namespace ringleader::serving {
namespace {

constexpr Duration kSlowTableRequest = std::chrono::milliseconds(500);
constexpr Duration kScoreHalfLife = std::chrono::minutes(5);
constexpr double kTroubleWeight = 1e6;
// Without this advantage, equally busy tables would take turns, and each would become a series.
constexpr double kShownAdvantage = 4;

// Each bound costs a series for each table, so there are fewer than in LatencyBounds. The last two
// are the longest timeouts of the client library and of a node.
std::vector<uint64_t> TableLatencyBounds() {
  std::vector<uint64_t> bounds = {1'000'000, 2'500'000, 5'000'000, 10'000'000, 25'000'000};
  for (const uint64_t ms : {100, 500, 2'500, 5'000, 10'000, 25'000, 60'000, 300'000})
    bounds.push_back(ms * 1'000'000);
  return bounds;
}

std::optional<TableResult> ResultOfCode(data::v1::Error error) {
  switch (error) {
    case data::v1::ERROR_NONE:
      return TableResult::kOk;
    case data::v1::ERROR_WRONG_ROUTE:
    case data::v1::ERROR_WRONG_SCHEMA:
      return std::nullopt;
    case data::v1::ERROR_RESOURCE_EXHAUSTED:
      return TableResult::kThrottled;
    case data::v1::ERROR_UNAVAILABLE:
    case data::v1::ERROR_UNKNOWN_OUTCOME:
    case data::v1::ERROR_SESSION_EXPIRED:
    case data::v1::ERROR_DEADLINE:
    case data::v1::ERROR_INTERNAL:
      return TableResult::kServerError;
    default:
      return TableResult::kClientError;
  }
}

}  // namespace

std::optional<TableResult> TableResultOf(const data::v1::Response& response) {
  if (response.error() != data::v1::ERROR_TRANSACTION_CANCELED)
    return ResultOfCode(response.error());
  TableResult worst = TableResult::kClientError;
  for (const data::v1::Response& action : response.results()) {
    if (action.error() != data::v1::ERROR_NONE)
      worst = std::max(worst, ResultOfCode(action.error()).value_or(TableResult::kServerError));
  }
  return worst;
}

TableAccess TableAccessOf(const data::v1::Request& request) {
  const bool is_read = request.has_get() || request.has_query() || request.has_scan() ||
                       request.has_transact_get() || request.has_read_changes() ||
                       request.has_search();
  return is_read ? TableAccess::kRead : TableAccess::kWrite;
}

TableCounts::TableCounts()
    : latency_{StripedHistogram(TableLatencyBounds()), StripedHistogram(TableLatencyBounds())} {}

void TableCounts::Record(TableAccess access, TableResult result, Duration elapsed) {
  latency_[static_cast<size_t>(access)].Observe(elapsed);
  if (result == TableResult::kOk) {
    successes_.Add();
  } else {
    ++errors_[static_cast<size_t>(result)];
  }
  if (result == TableResult::kThrottled || result == TableResult::kServerError ||
      elapsed > kSlowTableRequest)
    ++troubles_;
}

double TableCounts::Weight() const {
  return static_cast<double>(successes_.value() +
                             hits_[static_cast<size_t>(HitPlace::kApplication)].value() +
                             errors_[static_cast<size_t>(TableResult::kClientError)]) +
         kTroubleWeight * static_cast<double>(troubles_);
}

// Results that never occurred are reported too, so that the first error shows in a rate.
void TableCounts::Collect(const std::string& table, MetricSink& sink) const {
  const auto report = [&](const char* result, uint64_t count) {
    sink.Counter("ringleader_table_requests_total",
                 "Requests for each table or Redis database that entered the cluster here.",
                 static_cast<double>(count), {{"table", table}, {"result", result}});
  };
  report("ok", successes_.value());
  report("client_error", errors_[static_cast<size_t>(TableResult::kClientError)]);
  report("throttled", errors_[static_cast<size_t>(TableResult::kThrottled)]);
  report("server_error", errors_[static_cast<size_t>(TableResult::kServerError)]);
  for (const auto& [access, name] :
       {std::pair(TableAccess::kRead, "read"), {TableAccess::kWrite, "write"}}) {
    sink.Histogram("ringleader_table_request_duration_seconds",
                   "From the arrival of a read or write of each table to its response.",
                   latency_[static_cast<size_t>(access)], kNanoseconds,
                   {{"table", table}, {"access", name}});
  }
  for (const auto& [place, name] :
       {std::pair(HitPlace::kApplication, "application"), {HitPlace::kGateway, "gateway"}}) {
    sink.Counter("ringleader_table_cache_hits_total",
                 "Items and query pages of each table that a cache has served.",
                 hits_[static_cast<size_t>(place)], {{"table", table}, {"cache", name}});
  }
}

void TableMetrics::ApplyMap(const coordinator::v1::MapUpdate& update) {
  MutexLock lock(mutex_);
  std::map<uint64_t, Table> earlier;
  if (update.complete()) earlier.swap(tables_);
  for (const coordinator::v1::Table& table : update.tables()) {
    if (model::IsReservedTable(table.name())) continue;
    tables_.insert(earlier.extract(table.id()));
    tables_[table.id()].name = table.name();
    ids_[table.name()] = table.id();
  }
  for (const uint64_t id : update.deleted_tables()) tables_.erase(id);
  if (ids_.size() == tables_.size()) return;
  ids_.clear();
  for (const auto& [id, table] : tables_) ids_[table.name] = id;
}

std::shared_ptr<TableCounts> TableMetrics::CountsOf(uint64_t id) {
  const auto found = tables_.find(id);
  if (found == tables_.end()) return nullptr;
  std::shared_ptr<TableCounts>& counts = found->second.counts;
  if (counts == nullptr) counts = std::make_shared<TableCounts>();
  return counts;
}

std::shared_ptr<TableCounts> TableMetrics::Find(absl::string_view name) {
  MutexLock lock(mutex_);
  const auto named = ids_.find(name);
  return named == ids_.end() ? nullptr : CountsOf(named->second);
}

std::shared_ptr<TableCounts> TableMetrics::Find(const data::v1::Request& request) {
  const bool has_actions = client::IsTransaction(request) && !client::ActionsOf(request).empty();
  const data::v1::Request& first = has_actions ? client::ActionsOf(request)[0] : request;
  if (!first.table_name().empty()) return Find(first.table_name());
  MutexLock lock(mutex_);
  return CountsOf(first.table_id());
}

void TableMetrics::AddHits(uint64_t id, HitPlace place, uint64_t hits) {
  MutexLock lock(mutex_);
  if (const auto counts = CountsOf(id)) counts->AddHits(place, hits);
}

void TableMetrics::Collect(const Instant& now, MetricSink& sink) {
  std::vector<std::string> idle;
  std::vector<std::pair<std::string, std::shared_ptr<TableCounts>>> shown;
  std::vector<std::pair<double, Table*>> ranked;
  {
    MutexLock lock(mutex_);
    const std::chrono::duration<double> age = WaiterElapsed(std::exchange(collected_, now), now);
    const double decay = std::exp2(-(age / kScoreHalfLife));
    for (const auto& [name, id] : ids_) {
      const auto found = tables_.find(id);
      if (found == tables_.end()) continue;
      Table& table = found->second;
      if (table.counts == nullptr) {
        if (idle.size() < kShownMax) idle.push_back(name);
        continue;
      }
      const double weight = table.counts->Weight();
      table.score = table.score * decay + (weight - std::exchange(table.weight, weight));
      ranked.emplace_back(
          table.score * (std::exchange(table.is_shown, false) ? kShownAdvantage : 1), &table);
    }
    std::ranges::stable_sort(ranked, std::greater(), &std::pair<double, Table*>::first);
    for (size_t i = 0; i < std::min(ranked.size(), kShownMax); ++i) {
      ranked[i].second->is_shown = true;
      shown.emplace_back(ranked[i].second->name, ranked[i].second->counts);
    }
  }
  for (const auto& [name, counts] : shown) counts->Collect(name, sink);
  idle.resize(std::min(idle.size(), kShownMax - shown.size()));
  const TableCounts zeros;
  for (const std::string& name : idle) zeros.Collect(name, sink);
  sink.Gauge("ringleader_tables_omitted",
             "Tables that have had requests here, and are too quiet to be in ringleader_table_*.",
             static_cast<double>(ranked.size() - shown.size()));
}

}  // namespace ringleader::serving
