#include "client/routing/held_requests.h"

#include <algorithm>

namespace ringleader::client {
namespace {

// One in this many answers releases a second request.
constexpr uint64_t kProbeEvery = 16;
constexpr Duration kHoldPeriodMin = std::chrono::milliseconds(10);

}  // namespace

void HeldRequests::Refused(Key key, uint64_t request, Duration retry_hint) {
  const auto [entry, is_new] = queues_.try_emplace(key);
  entry->second.requests.insert(request);
  if (is_new) Watch(key, entry->second, std::max(retry_hint, kHoldPeriodMin));
}

bool HeldRequests::Join(Key key, uint64_t request) {
  const auto found = queues_.find(key);
  if (found == queues_.end()) return false;
  found->second.requests.insert(request);
  return true;
}

void HeldRequests::Finished(Key key) {
  const auto found = queues_.find(key);
  if (found == queues_.end()) return;
  const bool probes = ++found->second.finished % kProbeEvery == 0;
  ReleaseOne(key);
  if (probes) ReleaseOne(key);
}

void HeldRequests::Watch(Key key, Queue& queue, Duration period) {
  queue.watch = ++watches_;
  executor_.PostAfter(period, [this, key, period, watch = queue.watch, finished = queue.finished] {
    const auto found = queues_.find(key);
    if (found == queues_.end() || found->second.watch != watch) return;
    if (found->second.finished != finished) return Watch(key, found->second, period);
    const std::set<uint64_t> requests = std::move(found->second.requests);
    queues_.erase(found);
    for (const uint64_t request : requests) release_(request);
  });
}

// `release_` may call this object, so the queue is looked up again after it.
void HeldRequests::ReleaseOne(Key key) {
  for (auto found = queues_.find(key); found != queues_.end(); found = queues_.find(key)) {
    std::set<uint64_t>& requests = found->second.requests;
    const uint64_t oldest = requests.extract(requests.begin()).value();
    if (requests.empty()) queues_.erase(found);
    if (release_(oldest)) return;
  }
}

}  // namespace ringleader::client
