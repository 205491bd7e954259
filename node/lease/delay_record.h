// DelayRecord is the recent history of writers' waits for one client, and that client's probation.
// Old waits fade, so a slow client whose items are rarely written never becomes costly.
//
// All times are readings of one monotonic clock. Not thread-safe.
#ifndef RINGLEADER_NODE_LEASE_DELAY_RECORD_H_
#define RINGLEADER_NODE_LEASE_DELAY_RECORD_H_

#include "common/env/clock.h"

namespace ringleader {

class DelayRecord {
 public:
  // A shorter wait is never held against a client.
  static constexpr Duration kLateMin = std::chrono::milliseconds(20);
  static constexpr Duration kProbationMin = std::chrono::seconds(30);
  static constexpr Duration kProbationMax = 16 * kProbationMin;

  // Returns true if this wait was late, and the client has kept writers waiting repeatedly and for
  // long. Late waits that overlap count as one incident.
  bool Add(Duration began, Duration waited);
  // Starts a probation, which is twice as long as one that has ended recently. Returns its length.
  Duration BeginProbation(Duration now);
  Duration ProbationLeft(Duration now) const;

  Duration Mean() const;
  Duration latest() const { return latest_; }
  Duration latest_end() const { return latest_end_; }
  double incidents() const { return incidents_; }
  // Returns when the last incident but one began.
  Duration previous_incident() const { return previous_incident_; }

 private:
  void Fade(Duration now);

  // These four fade.
  double waits_ = 0;
  double waited_ns_ = 0;
  double incidents_ = 0;
  double late_ns_ = 0;  // during which any wait was late
  Duration faded_{0};

  Duration latest_{0};
  Duration latest_end_ = Duration::min();
  Duration previous_incident_{0};
  Duration incident_{0};
  Duration first_wait_end_ = Duration::min();
  Duration incident_end_ = Duration::min();
  Duration probation_{0};
  Duration probation_end_ = Duration::min();
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_LEASE_DELAY_RECORD_H_
