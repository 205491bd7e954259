#include "client/serving/activity/activity.h"

#include <algorithm>
#include <bit>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/protocol/transactions.h"
#include "common/metrics/metrics.h"
#include "common/metrics/request_metrics.h"

namespace ringleader::serving {
namespace {

using coordinator::v1::Contributor;
using coordinator::v1::SlowRequest;
using Contributors = google::protobuf::RepeatedPtrField<Contributor>;

// The weight doubles after about this many samples.
constexpr uint64_t kSamplesPerWeight = 64;
// It outlasts the gaps between a server's reports.
constexpr Duration kOverloadKept = std::chrono::seconds(5);
// Tables that take less of a thread's time are ordered by their requests, behind the others.
constexpr double kRankedBusyMin = 0.02;
constexpr double kRankOfBusySecond = 1e12;

void AppendRates(const TopSketch& sketch, double seconds, Contributors& rows) {
  for (const auto& [subject, counts] : sketch.entries()) {
    Contributor& row = *rows.Add();
    CHECK(row.mutable_subject()->ParseFromString(subject));
    row.set_reads(static_cast<double>(counts.reads) / seconds);
    row.set_writes(static_cast<double>(counts.writes) / seconds);
    row.set_throttled(static_cast<double>(counts.throttled) / seconds);
    row.set_cached(static_cast<double>(counts.cached) / seconds);
    row.set_busy(static_cast<double>(counts.busy_us) / 1e6 / seconds);
  }
}

// Keeps the rows with the highest positive scores, the highest first.
template <typename Rows, typename Score>
void KeepHighest(uint32_t rows_max, Score score, Rows& rows) {
  std::stable_sort(rows.pointer_begin(), rows.pointer_end(),
                   [&](const auto* a, const auto* b) { return score(*a) > score(*b); });
  while (!rows.empty() && (std::cmp_greater(rows.size(), rows_max) || score(*rows.rbegin()) <= 0))
    rows.RemoveLast();
}

void SumEqualSubjects(Contributors& rows) {
  std::map<std::string, Contributor> sums;
  for (const Contributor& row : rows) {
    Contributor& sum = sums[row.subject().SerializeAsString()];
    *sum.mutable_subject() = row.subject();
    sum.set_reads(sum.reads() + row.reads());
    sum.set_writes(sum.writes() + row.writes());
    sum.set_throttled(sum.throttled() + row.throttled());
    sum.set_cached(sum.cached() + row.cached());
    sum.set_busy(sum.busy() + row.busy());
  }
  rows.Clear();
  for (auto& [subject, sum] : sums) rows.Add(std::move(sum));
}

}  // namespace

void Activity::ApplyMap(const coordinator::v1::MapUpdate& update) {
  subjects_.ApplyMap(update);
  tables_.ApplyMap(update);
}

// Taking every nth request would miss the keys of a client that cycles through a few, so a hash
// decides.
uint64_t Activity::Sample() {
  constexpr uint64_t kOddMultiplier = 0x9E3779B97F4A7C15;
  Sampler& sampler = samplers_[ThreadStripe()];
  const uint64_t start = sampler.period_start.load(std::memory_order_relaxed);
  const uint64_t seen = sampler.seen.fetch_add(1, std::memory_order_relaxed);
  const uint64_t weight =
      std::bit_floor(std::clamp<uint64_t>((seen - start) / kSamplesPerWeight, 1, kSampleWeightMax));
  const uint64_t mixed = seen * kOddMultiplier;
  const uint64_t hash = ((mixed ^ (mixed >> 32)) * kOddMultiplier) >> 48;
  return (hash & (weight - 1)) == 0 ? weight : 0;
}

void Activity::Advance() {
  const Instant now = clock_.Now();
  while (!top_.empty() && WaiterElapsed(top_.front().began, now) >= kTopKept) top_.pop_front();
  while (!slow_.empty() && WaiterElapsed(slow_.front().began, now) >= kSlowKept) slow_.pop_front();
  if (slow_.empty() || WaiterElapsed(slow_.back().began, now) >= kSlowPeriod)
    slow_.push_back({now});
  if (!top_.empty() && WaiterElapsed(top_.back().began, now) < kTopPeriod) return;
  top_.push_back({now});
  for (Sampler& sampler : samplers_) sampler.period_start = sampler.seen.load();
}

void Activity::Count(data::v1::Subject subject, const TopSketch::Counts& counts) {
  if (subject.table().empty()) return;
  MutexLock lock(mutex_);
  Advance();
  if (!subject.key().empty()) top_.back().keys.Add(subject, counts);
  subject.clear_key();
  subject.clear_key_is_partial();
  top_.back().tables.Add(subject, counts);
}

void Activity::CountCached(const data::v1::Subject& subject, uint64_t hits) {
  if (subject.table().empty()) return;
  MutexLock lock(mutex_);
  Advance();
  (subject.key().empty() ? top_.back().tables : top_.back().keys)
      .Add(subject, {.reads = hits, .cached = hits});
}

void Activity::Observe(const data::v1::Request& request, Respond* respond) {
  const uint64_t weight = client::EntersCluster(request) ? Sample() : 0;
  if (weight == 0) return;
  std::vector<data::v1::Subject> subjects;
  const auto count = [&](const data::v1::Request& action) {
    const bool writes = action.has_put() || action.has_update() || action.has_delete_();
    subjects.push_back(subjects_.Of(action));
    Count(subjects.back(), {.reads = writes ? 0 : weight, .writes = writes ? weight : 0});
  };
  if (client::IsTransaction(request) &&
      std::cmp_less_equal(client::ActionsOf(request).size(),
                          client::TransactionLimits().actions_max))
    std::ranges::for_each(client::ActionsOf(request), count);
  if (subjects.empty()) count(request);
  if (respond == nullptr) return;
  *respond = [this, weight, subjects = std::move(subjects),
              inner = std::move(*respond)](data::v1::Response response) mutable {
    if (response.has_timing()) *response.mutable_timing()->mutable_subject() = subjects.front();
    if (response.error() != data::v1::ERROR_RESOURCE_EXHAUSTED) return inner(std::move(response));
    for (data::v1::Subject& subject : subjects) {
      // The key of a write is not the key of the index that has refused it.
      if (subjects.size() == 1 && subject.index().empty() && !response.throttled_index().empty()) {
        subject.set_index(response.throttled_index());
        subject.clear_key();
      }
      Count(subject, {.throttled = weight});
    }
    inner(std::move(response));
  };
}

bool Activity::IsAmongSlowest(Duration elapsed) {
  MutexLock lock(mutex_);
  Advance();
  const std::vector<SlowRequest>& kept = slow_.back().requests;
  return kept.size() < kSlowPerPeriod || client::TimingMicros(elapsed) > kept.back().duration_us();
}

void Activity::AddSlow(Duration elapsed, SlowRequest request) {
  request.set_time_us(clock_.WallMicros());
  request.set_duration_us(client::TimingMicros(elapsed));
  if (const uint64_t id = request.timing().overloaded_by()) {
    data::v1::Request named;
    named.set_table_id(id);
    const std::string table = subjects_.Of(named).table();
    request.set_overloaded_by(table.empty() ? absl::StrCat("#", id) : table);
  } else {
    request.set_overloaded_by(OverloadedBy());
  }
  MutexLock lock(mutex_);
  Advance();
  std::vector<SlowRequest>& kept = slow_.back().requests;
  const auto place = std::find_if(kept.begin(), kept.end(), [&](const SlowRequest& each) {
    return each.duration_us() < request.duration_us();
  });
  kept.insert(place, std::move(request));
  if (kept.size() > kSlowPerPeriod) kept.pop_back();
}

void Activity::AddSlowGrpc(size_t operation, Duration elapsed, const data::v1::Response& response) {
  if (!IsSlow(elapsed)) return;
  const std::vector<std::string> names = DataOperations();
  SlowRequest slow;
  slow.set_protocol("grpc");
  slow.set_operation(names[std::min(operation, names.size() - 1)]);
  slow.set_request_id(std::to_string(response.id()));
  if (response.error() != data::v1::ERROR_NONE)
    slow.set_error(data::v1::Error_Name(response.error()));
  *slow.mutable_timing() = response.timing();
  AddSlow(elapsed, std::move(slow));
}

void Activity::NoteOverload(std::string table) {
  MutexLock lock(mutex_);
  overloaded_by_ = std::move(table);
  overloaded_ = clock_.Now();
}

std::string Activity::OverloadedBy() {
  MutexLock lock(mutex_);
  return WaiterElapsed(overloaded_, clock_.Now()) < kOverloadKept ? overloaded_by_ : "";
}

void Activity::Collect(MetricSink& sink) {
  tables_.Collect(clock_.Now(), sink);
  const std::string table = OverloadedBy();
  sink.Gauge("ringleader_overloaded",
             "1 while the requests for this table exceed the server's capacity.",
             table.empty() ? 0 : 1, {{"table", table}});
}

coordinator::v1::ActivityReport Activity::Report(const coordinator::v1::InspectRequest& request) {
  coordinator::v1::ActivityReport report;
  std::deque<TopPeriod> top;
  {
    MutexLock lock(mutex_);
    Advance();
    if (request.top()) top = top_;
    for (const SlowPeriod& period : slow_) {
      if (request.slow())
        report.mutable_slow()->Add(period.requests.begin(), period.requests.end());
    }
  }
  const Instant now = clock_.Now();
  for (const TopPeriod& period : top) {
    const double seconds =
        std::max(1.0, std::chrono::duration<double>(WaiterElapsed(top.front().began, now)).count());
    AppendRates(period.tables, seconds, *report.mutable_tables());
    AppendRates(period.keys, seconds, *report.mutable_keys());
  }
  Condense(request, kActivityRowsMax, report);
  return report;
}

void Condense(const coordinator::v1::InspectRequest& request, uint32_t rows_max,
              coordinator::v1::ActivityReport& report) {
  const auto is_selected = [&](const data::v1::Subject& subject) {
    return request.table().empty() || request.table() == subject.table();
  };
  const auto rate = [&](const Contributor& row) {
    if (!is_selected(row.subject())) return 0.0;
    if (request.by_throttled()) return row.throttled();
    if (row.busy() >= kRankedBusyMin) return kRankOfBusySecond * row.busy();
    return std::max(row.reads() + row.writes(), row.throttled());
  };
  for (Contributors* rows : {report.mutable_tables(), report.mutable_keys()}) {
    SumEqualSubjects(*rows);
    KeepHighest(rows_max, rate, *rows);
  }
  const auto duration = [&](const SlowRequest& row) {
    const bool has_id = request.request_id().empty() || request.request_id() == row.request_id();
    return has_id && is_selected(row.timing().subject()) ? int64_t{row.duration_us()} : 0;
  };
  KeepHighest(rows_max, duration, *report.mutable_slow());
}

}  // namespace ringleader::serving
