// Judges the lifetimes of a bucket's values. A read may come from a cache, and the client knows the
// cluster's time only within two bounds (cluster_clock.h). If a lifetime ends between them, the
// read is repeated at the node, whose time decides. Thread-safe.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_BUCKET_LIFETIMES_H_
#define RINGLEADER_CLIENT_KEY_VALUE_BUCKET_LIFETIMES_H_

#include <cstdint>
#include <optional>

#include "absl/functional/any_invocable.h"
#include "client/key_value/opened_table.h"

namespace ringleader::key_value {

// Lifetimes judges the items of one response.
class Lifetimes {
 public:
  // Judges by the clock's bounds.
  explicit Lifetimes(const ClusterClock& clock) : clock_(&clock) {}
  // Judges the response to a request with `wants_time` by the node's time. `sent_us` is the clock's
  // time when the request was sent.
  Lifetimes(const ClusterClock& clock, const data::v1::Response& response, int64_t sent_us);

  // The result holds only unless is_in_doubt() is true afterwards.
  bool IsLive(const Item& item);
  bool IsLive(std::optional<int64_t> ends_ms);
  bool is_in_doubt() const { return is_in_doubt_; }
  // Returns how long all live items are certain to stay so, if any item has a lifetime.
  std::optional<Duration> certain_for() const { return certain_for_; }

 private:
  const ClusterClock* clock_;
  std::optional<int64_t> node_us_;
  bool is_in_doubt_ = false;
  std::optional<Duration> certain_for_;
};

using TimedCallback = absl::AnyInvocable<void(const data::v1::Response&, Lifetimes&)>;

// Sends a get, a query or a scan past all caches, and narrows the bounds of the clock.
void ReadWithTime(const OpenedTable& bucket, data::v1::Request read, TimedCallback done);

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_BUCKET_LIFETIMES_H_
