#include "node/index/delivery_lanes.h"

#include <algorithm>
#include <iterator>

#include "common/probes/rare_branches.h"

namespace ringleader {
namespace {

// With this much in memory, the pass over the queue waits for the lanes that have not stalled.
constexpr uint64_t kLanesBytesMax = 2 * kQueueRunBytesMax;
constexpr Duration kLaneStall = std::chrono::milliseconds(250);

}  // namespace

void DeliveryLanes::SetDestinations(Destinations destinations) {
  if (destinations == nullptr || destinations == destinations_) return;
  const Destinations before = std::exchange(destinations_, std::move(destinations));
  // If a boundary has vanished, the lanes cannot be mapped one by one.
  const bool only_splits = std::ranges::includes(*destinations_, *before);
  for (auto& [id, lane] : std::exchange(lanes_, {})) {
    const auto limit = std::ranges::upper_bound(*before, id.second);
    auto child = std::prev(std::ranges::upper_bound(*destinations_, id.second));
    const auto end = limit == before->end() ? destinations_->end()
                                            : std::ranges::lower_bound(*destinations_, *limit);
    if (only_splits && std::next(child) == end) {
      lanes_.emplace(id, std::move(lane));
      continue;
    }
    RARE_BRANCH("index: the destination of a lane splits");
    for (; child != end; ++child) {
      std::optional<Position>& unread = lanes_[{id.first, *child}].unread;
      if (!unread.has_value() || lane.oldest().sequence < unread->sequence) unread = lane.oldest();
    }
  }
}

std::optional<DeliveryLanes::Span> DeliveryLanes::WantedNew(uint64_t last, const Instant& now) {
  if (last <= read_) return std::nullopt;
  if (HeldBytes() < kLanesBytesMax) return Span(read_, last);
  uint64_t awaited_bytes = 0;
  for (auto& [id, lane] : lanes_) {
    if (lane.unread.has_value()) continue;
    if (WaiterElapsed(lane.deliveries.front().sent.value_or(now), now) < kLaneStall) {
      for (const Delivery& delivery : lane.deliveries) awaited_bytes += delivery.bytes;
      continue;
    }
    lane.unread = {read_ + 1, lane.deliveries.back().first.time_us};
    for (; !lane.deliveries.back().sent.has_value(); lane.deliveries.pop_back())
      lane.unread = lane.deliveries.back().first;
  }
  return awaited_bytes < kLanesBytesMax ? std::optional(Span(read_, last)) : std::nullopt;
}

std::optional<DeliveryLanes::Span> DeliveryLanes::WantedAgain() const {
  uint64_t after = read_;
  for (const auto& [id, lane] : lanes_) {
    if (lane.wants_records()) after = std::min(after, lane.oldest().sequence - 1);
  }
  return after < read_ ? std::optional(Span(after, read_)) : std::nullopt;
}

DeliveryLanes::LaneId DeliveryLanes::LaneOf(const QueuedChange& queued) const {
  const std::string& key = queued.change.key();
  return {model::TableInKey(key),
          *std::prev(std::ranges::upper_bound(*destinations_, model::TokenInKey(key)))};
}

void DeliveryLanes::Append(QueuedChange& queued, Lane& lane) {
  if (lane.deliveries.empty() || lane.deliveries.back().sent.has_value() ||
      lane.deliveries.back().bytes >= kQueueRunBytesMax) {
    lane.deliveries.push_back({{queued.change.sequence(), queued.time_us}, ++last_number_});
    data::v1::Request& request = lane.deliveries.back().request;
    request.set_table_id(queued.table);
    request.set_schema_version(queued.schema_version);
    request.mutable_deliver_index()->set_index(model::TableInKey(queued.change.key()));
    request.mutable_deliver_index()->set_shard(shard_);
  }
  Delivery& delivery = lane.deliveries.back();
  delivery.last = queued.change.sequence();
  delivery.bytes += queued.change.ByteSizeLong();
  *delivery.request.mutable_deliver_index()->add_changes() = std::move(queued.change);
}

void DeliveryLanes::Add(QueueRun run) {
  if (run.after < read_) return AddAgain(std::move(run));
  for (QueuedChange& queued : run.changes) {
    Lane& lane = lanes_[LaneOf(queued)];
    if (!lane.unread.has_value()) Append(queued, lane);
  }
  read_ = run.through;
}

void DeliveryLanes::AddAgain(QueueRun run) {
  std::map<LaneId, uint64_t> wanted;  // the first sequence
  for (auto& [id, lane] : lanes_) {
    const uint64_t first = lane.oldest().sequence;
    if (!lane.wants_records() || first <= run.after || first > run.through) continue;
    wanted[id] = first;
    lane.unread = {run.through + 1, run.newest_time_us};
    if (run.through == read_) lane.unread.reset();
  }
  for (QueuedChange& queued : run.changes) {
    const auto lane = wanted.find(LaneOf(queued));
    if (lane != wanted.end() && queued.change.sequence() >= lane->second)
      Append(queued, lanes_.at(lane->first));
  }
  std::erase_if(lanes_, [](const auto& each) { return each.second.is_done(); });
}

std::vector<std::pair<DeliveryLanes::Ticket, data::v1::Request>> DeliveryLanes::TakeRequests(
    size_t window, const Instant& now) {
  std::vector<std::pair<Ticket, data::v1::Request>> requests;
  for (auto& [id, lane] : lanes_) {
    for (size_t i = 0; i < std::min(window, lane.deliveries.size()); ++i) {
      Delivery& delivery = lane.deliveries[i];
      if (delivery.sent.has_value()) continue;
      delivery.sent = now;
      if (i > 0) delivery.request.mutable_deliver_index()->set_after(lane.deliveries[i - 1].last);
      requests.emplace_back(Ticket{id, delivery.number}, std::exchange(delivery.request, {}));
    }
  }
  return requests;
}

void DeliveryLanes::Answered(const Ticket& ticket, bool is_acknowledged) {
  const auto found = lanes_.find(ticket.lane);
  if (found == lanes_.end()) return;
  Lane& lane = found->second;
  const auto delivery = std::ranges::find(lane.deliveries, ticket.number, &Delivery::number);
  if (delivery == lane.deliveries.end()) return;
  if (!is_acknowledged) {
    RARE_BRANCH("index: a delivery fails");
    lane = {.unread = lane.oldest(), .has_failed = true};
    return;
  }
  delivery->is_acknowledged = true;
  while (!lane.deliveries.empty() && lane.deliveries.front().is_acknowledged)
    lane.deliveries.pop_front();
  if (lane.unread.has_value() && lane.unread->sequence > read_) lane.unread.reset();
  if (lane.is_done()) lanes_.erase(found);
}

void DeliveryLanes::Retry() {
  for (auto& [id, lane] : lanes_) lane.has_failed = false;
}

uint64_t DeliveryLanes::Delivered(int64_t since_us) const {
  uint64_t delivered = read_;
  for (const auto& [id, lane] : lanes_) {
    const Position oldest = lane.oldest();
    if (oldest.time_us >= since_us) delivered = std::min(delivered, oldest.sequence - 1);
  }
  return delivered;
}

std::optional<int64_t> DeliveryLanes::OldestTimeMicros() const {
  std::optional<int64_t> oldest;
  for (const auto& [id, lane] : lanes_)
    oldest = std::min(oldest.value_or(INT64_MAX), lane.oldest().time_us);
  return oldest;
}

uint64_t DeliveryLanes::HeldBytes() const {
  uint64_t bytes = 0;
  for (const auto& [id, lane] : lanes_) {
    for (const Delivery& delivery : lane.deliveries) bytes += delivery.bytes;
  }
  return bytes;
}

}  // namespace ringleader
