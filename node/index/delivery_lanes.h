// DeliveryLanes tracks how far one partition's queue is delivered, separately for each index and
// destination (node/indexes.md). It does no I/O.
//
// A lane exists while it has unacknowledged changes. Normally all lanes are fed by one pass over
// the queue. A lane that fails or stalls falls behind: it holds no further changes in memory, and
// later reads the queue again from its own position.
//
// Invariant: a delivery holds every change of its lane that follows the preceding delivery, and
// names that one unless it was acknowledged. A receiver's mark therefore never skips a change.
//
// Not thread-safe.
#ifndef RINGLEADER_NODE_INDEX_DELIVERY_LANES_H_
#define RINGLEADER_NODE_INDEX_DELIVERY_LANES_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "node/index/delivery.h"

namespace ringleader {

class DeliveryLanes {
 public:
  // The first token of every partition, in ascending order.
  using Destinations = std::shared_ptr<const std::vector<model::Token>>;
  using LaneId = std::pair<uint64_t, model::Token>;  // the index, and the destination
  struct Ticket {
    LaneId lane;
    uint64_t number = 0;
  };
  // The records after the first sequence and up to the second.
  using Span = std::pair<uint64_t, uint64_t>;

  explicit DeliveryLanes(uint64_t shard) : shard_(shard) {}

  // The children of a destination that has split inherit its position.
  void SetDestinations(Destinations destinations);
  // Return the records to read for all lanes, or for those that are behind. Add must follow.
  std::optional<Span> WantedNew(uint64_t last, const Instant& now);
  std::optional<Span> WantedAgain() const;
  void Add(QueueRun run);

  // Returns the requests to send now, so that each lane has at most `window` in flight.
  std::vector<std::pair<Ticket, data::v1::Request>> TakeRequests(size_t window, const Instant& now);
  void Answered(const Ticket& ticket, bool is_acknowledged);
  // Lets the lanes that have failed try again.
  void Retry();

  // Returns the sequence up to which all changes are acknowledged. Ignores the lanes whose oldest
  // change was written before `since_us`.
  uint64_t Delivered(int64_t since_us = INT64_MIN) const;
  std::optional<int64_t> OldestTimeMicros() const;
  uint64_t HeldBytes() const;
  uint64_t read() const { return read_; }

 private:
  struct Position {
    uint64_t sequence = 0;
    int64_t time_us = 0;
  };
  struct Delivery {
    Position first;
    uint64_t number = 0;
    uint64_t last = 0;
    uint64_t bytes = 0;
    data::v1::Request request = {};  // until it is sent
    std::optional<Instant> sent = {};
    bool is_acknowledged = false;
  };
  struct Lane {
    std::deque<Delivery> deliveries = {};
    std::optional<Position> unread = {};  // set while the lane is behind
    bool has_failed = false;

    Position oldest() const {
      return deliveries.empty() ? unread.value() : deliveries.front().first;
    }
    bool is_done() const { return deliveries.empty() && !unread.has_value(); }
    bool wants_records() const { return deliveries.empty() && unread.has_value() && !has_failed; }
  };

  LaneId LaneOf(const QueuedChange& queued) const;
  void Append(QueuedChange& queued, Lane& lane);
  void AddAgain(QueueRun run);

  const uint64_t shard_;
  Destinations destinations_ = std::make_shared<std::vector<model::Token>>(1, 0);
  std::map<LaneId, Lane> lanes_;
  uint64_t read_ = 0;  // each change up to here is acknowledged or belongs to a lane
  uint64_t last_number_ = 0;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_INDEX_DELIVERY_LANES_H_
