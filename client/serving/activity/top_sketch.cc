#include "client/serving/activity/top_sketch.h"

#include <algorithm>
#include <vector>

namespace ringleader::serving {
namespace {

// A node knows only the time of the requests that have come through a gateway.
uint64_t WeightOf(const TopSketch::Counts& counts) {
  constexpr uint64_t kMicrosPerRequest = 20;
  return std::max(counts.reads + counts.writes, counts.busy_us / kMicrosPerRequest);
}

}  // namespace

void TopSketch::Add(const data::v1::Subject& subject, const Counts& counts) {
  if (entries_.size() >= kEntriesMax) Prune();
  Counts& sum = entries_[subject.SerializeAsString()];
  sum.reads += counts.reads;
  sum.writes += counts.writes;
  sum.throttled += counts.throttled;
  sum.busy_us += counts.busy_us;
  sum.cached += counts.cached;
}

void TopSketch::Prune() {
  constexpr ptrdiff_t kKept = kEntriesMax / 4;  // by each of the two orders
  std::vector<decltype(entries_)::iterator> order;
  for (auto entry = entries_.begin(); entry != entries_.end(); ++entry) order.push_back(entry);
  std::nth_element(order.begin(), order.begin() + kKept, order.end(),
                   [](auto a, auto b) { return WeightOf(a->second) > WeightOf(b->second); });
  std::nth_element(order.begin() + kKept, order.begin() + 2 * kKept, order.end(),
                   [](auto a, auto b) { return a->second.throttled > b->second.throttled; });
  std::for_each(order.begin() + 2 * kKept, order.end(),
                [this](auto entry) { entries_.erase(entry); });
}

}  // namespace ringleader::serving
