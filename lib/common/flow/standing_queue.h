// StandingQueue holds the requests that wait for their turn, and tells a burst from an overload
// (docs/overload.md).
//
// A queue that has not been empty for a while is standing: more arrives than leaves. It then
// refuses its old requests (Nichols and Jacobson, "Controlling Queue Delay", 2012). If its callers
// give up, it serves the newest first, because the oldest would be the next to give up (Maurer,
// "Fail at Scale", 2015).
//
// Invariants:
//   1. The entries are in the order of their arrival, and each leaves exactly once.
//   2. No excess is refused before the queue stands, or while it has `kept_min` entries or fewer.
//
// Not thread-safe.
#ifndef RINGLEADER_COMMON_FLOW_STANDING_QUEUE_H_
#define RINGLEADER_COMMON_FLOW_STANDING_QUEUE_H_

#include <deque>
#include <optional>
#include <utility>

#include "common/base/check.h"
#include "common/env/clock.h"
#include "common/flow/deadline.h"

namespace ringleader::flow {

struct QueueRule {
  // The queue is standing once it has not been empty for this long.
  Duration burst_max = Duration::max();
  // It then refuses the entries that have waited for longer than this.
  Duration wait_max = Duration::max();
  // It keeps this many in any case, so that a few callers only slow down.
  size_t kept_min = 0;
  // The newest entry goes first once the oldest has waited for this long.
  Duration in_order_for = Duration::max();
};

// Why a request does not get its turn.
enum class Refusal : uint8_t { kExcess, kDeadlinePassed, kCallerLeft };

template <typename Request>
class StandingQueue {
 public:
  explicit StandingQueue(const QueueRule& rule) : rule_(rule) {}

  // A patient request is never refused as excess, and neither are those behind it.
  void Push(Request request, const Instant& now, Deadline deadline = {}, bool is_patient = false) {
    if (entries_.empty()) occupied_ = now;
    entries_.push_back({std::move(request), now, std::move(deadline), is_patient});
  }

  bool empty() const { return entries_.empty(); }
  size_t size() const { return entries_.size(); }
  const Request& oldest() const { return entries_.front().request; }
  Duration OldestWait(const Instant& now) const {
    return empty() ? Duration(0) : WaiterElapsed(entries_.front().queued, now);
  }
  bool IsStanding(const Instant& now) const {
    return !empty() && WaiterElapsed(occupied_, now) > rule_.burst_max;
  }
  // Returns true if a new request would be excess, so that it can be refused at once.
  bool IsFull(const Instant& now) const { return size() >= rule_.kept_min && IsStanding(now); }

  void set_kept_min(size_t kept_min) { rule_.kept_min = kept_min; }
  // Allows another burst, because the wait so far was not for lack of capacity.
  void RestartBurst(const Instant& now) { occupied_ = now; }

  // Removes the oldest requests that must not get their turn, and passes each to `refuse` with its
  // Refusal.
  template <typename Refuse>
  void Shed(const Instant& now, Refuse refuse) {
    while (const std::optional<Refusal> cause = RefusalOfOldest(now)) {
      if (cause == Refusal::kCallerLeft) caller_left_ = now;
      refuse(PopOldest(), *cause);
    }
  }

  Request PopOldest() {
    CHECK(!empty());
    Request request = std::move(entries_.front().request);
    entries_.pop_front();
    return request;
  }
  // Removes the request whose turn it is, for an owner that need not keep the order of arrival.
  Request PopNext(const Instant& now) {
    CHECK(!empty());
    const bool callers_give_up =
        caller_left_.has_value() && WaiterElapsed(*caller_left_, now) < kCallerPatienceMin;
    if (!callers_give_up && OldestWait(now) < rule_.in_order_for) return PopOldest();
    Request request = std::move(entries_.back().request);
    entries_.pop_back();
    return request;
  }

  // Offers each request to `take`, oldest first, and removes those for which it returns true.
  template <typename Take>
  void RemoveIf(Take take) {
    for (Entry& entry : std::exchange(entries_, {})) {
      if (!take(entry.request)) entries_.push_back(std::move(entry));
    }
  }

 private:
  struct Entry {
    Request request;
    Instant queued;
    Deadline deadline;
    bool is_patient = false;
  };

  std::optional<Refusal> RefusalOfOldest(const Instant& now) const {
    if (empty()) return std::nullopt;
    const Entry& entry = entries_.front();
    if (entry.deadline.HasCallerLeft()) return Refusal::kCallerLeft;
    if (entry.deadline.HasPassed(now)) return Refusal::kDeadlinePassed;
    const bool is_excess = !entry.is_patient && size() > rule_.kept_min && IsStanding(now) &&
                           OldestWait(now) > rule_.wait_max;
    return is_excess ? std::optional(Refusal::kExcess) : std::nullopt;
  }

  QueueRule rule_;
  std::deque<Entry> entries_;
  Instant occupied_;  // since when it has not been empty
  std::optional<Instant> caller_left_;
};

}  // namespace ringleader::flow

#endif  // RINGLEADER_COMMON_FLOW_STANDING_QUEUE_H_
