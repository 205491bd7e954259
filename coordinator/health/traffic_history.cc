#include "coordinator/health/traffic_history.h"

#include <algorithm>
#include <utility>

#include "common/metrics/counters.h"

namespace ringleader::coordinator {
namespace {

constexpr Duration kTrafficInterval = std::chrono::seconds(5);
constexpr Duration kTrafficKept = std::chrono::minutes(5);
// Processes report every 2 seconds (gateway/console/traffic.cc), so all have reported after this.
constexpr Duration kTrafficDelay = std::chrono::seconds(3);
// Without any report for this long, another coordinator has led, or this one has been stalled.
constexpr Duration kTrafficPause = std::chrono::seconds(10);
constexpr size_t kTrafficSendersMax = 10'000;

bool IsIntervalComplete(Duration start, Duration last_report) {
  return start + kTrafficInterval + kTrafficDelay <= last_report;
}

using Buckets = google::protobuf::RepeatedField<double>;

int BucketCount() { return static_cast<int>(LatencyBounds().size() + 1); }

// A report has the histogram of a gateway or that of a node.
bool HasOneHistogram(const v1::TrafficCounts& counts) {
  const auto [fewer, more] =
      std::minmax({counts.requests_within_size(), counts.node_requests_within_size()});
  return fewer == 0 && more == BucketCount();
}

bool HasAnyCountFallen(const v1::TrafficCounts& before, const v1::TrafficCounts& after) {
  return after.cache_hits() < before.cache_hits() || after.cache_misses() < before.cache_misses() ||
         after.application_hits() < before.application_hits() ||
         after.application_misses() < before.application_misses() ||
         !std::ranges::equal(before.requests_within(), after.requests_within(),
                             std::less_equal()) ||
         !std::ranges::equal(before.node_requests_within(), after.node_requests_within(),
                             std::less_equal());
}

void AddGrowth(const Buckets& from, const Buckets& to, double share, Buckets& sum) {
  for (int i = 0; i < to.size(); ++i) sum[i] += share * (to[i] - from[i]);
}

}  // namespace

void TrafficHistory::Take(const v1::TrafficRequest& report, const Instant& now,
                          absl::FunctionRef<v1::Load()> node_load) {
  if (!HasOneHistogram(report.counts())) return;
  Advance(now.raw, node_load);
  Received received{report.counts(), now.raw};
  const auto known = reports_.find(report.incarnation());
  if (known == reports_.end()) {
    if (reports_.size() < kTrafficSendersMax) reports_[report.incarnation()] = std::move(received);
    return;
  }
  // An earlier report may arrive after a later one, by another coordinator.
  if (known->second.time >= now.raw || HasAnyCountFallen(known->second.counts, received.counts))
    return;
  Spread(known->second, received);
  known->second = std::move(received);
}

// An interval that lacks a part of its requests would show a drop that did not happen, so the
// intervals at both ends of a pause are left out.
void TrafficHistory::Advance(Duration time, absl::FunctionRef<v1::Load()> node_load) {
  if (!last_report_.has_value() || time - *last_report_ > kTrafficPause) {
    std::erase_if(intervals_, [last = last_report_.value_or(time)](const auto& each) {
      return !IsIntervalComplete(each.first, last);
    });
    reports_.clear();
    first_report_ = time;
  }
  last_report_ = time;
  const Duration start = time - time % kTrafficInterval;
  if (start < first_report_ + kTrafficDelay || intervals_.contains(start)) return;
  // The nodes report their load of the last seconds, so a sample fits the previous interval best.
  const v1::Load& load = *intervals_[start].mutable_node_load() = node_load();
  if (const auto previous = intervals_.find(start - kTrafficInterval); previous != intervals_.end())
    *previous->second.mutable_node_load() = load;
  intervals_[start].mutable_counts()->mutable_requests_within()->Resize(BucketCount(), 0);
  intervals_[start].mutable_counts()->mutable_node_requests_within()->Resize(BucketCount(), 0);
  intervals_.erase(intervals_.begin(), intervals_.lower_bound(time - kTrafficKept));
  std::erase_if(reports_,
                [time](const auto& each) { return time - each.second.time > kTrafficKept; });
}

void TrafficHistory::Spread(const Received& before, const Received& after) {
  for (auto each = intervals_.upper_bound(before.time - kTrafficInterval); each != intervals_.end();
       ++each) {
    const Duration overlap =
        std::min(after.time, each->first + kTrafficInterval) - std::max(before.time, each->first);
    const double share = std::chrono::duration<double>(overlap) / (after.time - before.time);
    const v1::TrafficCounts& from = before.counts;
    const v1::TrafficCounts& to = after.counts;
    v1::TrafficCounts& sum = *each->second.mutable_counts();
    AddGrowth(from.requests_within(), to.requests_within(), share, *sum.mutable_requests_within());
    AddGrowth(from.node_requests_within(), to.node_requests_within(), share,
              *sum.mutable_node_requests_within());
    sum.set_application_hits(sum.application_hits() +
                             share * (to.application_hits() - from.application_hits()));
    sum.set_application_misses(sum.application_misses() +
                               share * (to.application_misses() - from.application_misses()));
    sum.set_cache_hits(sum.cache_hits() + share * (to.cache_hits() - from.cache_hits()));
    sum.set_cache_misses(sum.cache_misses() + share * (to.cache_misses() - from.cache_misses()));
  }
}

v1::TrafficResponse TrafficHistory::Describe(const Instant& now) const {
  constexpr Duration kMillisecond = std::chrono::milliseconds(1);
  v1::TrafficResponse response;
  response.set_interval_ms(kTrafficInterval / kMillisecond);
  for (const uint64_t bound_ns : LatencyBounds())
    response.add_bounds_ms(static_cast<double>(bound_ns) / 1e6);
  for (const auto& [start, interval] : intervals_) {
    const Duration age = now.raw - start - kTrafficInterval;
    if (age > kTrafficKept || !IsIntervalComplete(start, last_report_.value_or(start))) continue;
    (*response.add_intervals() = interval).set_age_ms(static_cast<uint32_t>(age / kMillisecond));
  }
  return response;
}

}  // namespace ringleader::coordinator
