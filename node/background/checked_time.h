// CheckedTime is a node's time of day, checked against the metadata leader's clock so that one
// clock that jumps ahead does no harm (jobs/runner.md, "Time"). The leader's message may
// have been delayed, so the node knows only bounds of that clock. Each use takes the safe one.
//
// Thread-safe.
#ifndef RINGLEADER_NODE_BACKGROUND_CHECKED_TIME_H_
#define RINGLEADER_NODE_BACKGROUND_CHECKED_TIME_H_

#include <cstdint>
#include <map>
#include <optional>

#include "common/base/mutex.h"
#include "common/env/clock.h"

namespace ringleader {

class CheckedTime {
 public:
  explicit CheckedTime(const Clock& clock) : clock_(clock) {}

  // Notes that the report with this sequence has not been sent yet.
  void NoteReport(uint64_t sequence);
  // Records the metadata leader's wall time, which it read after that report had arrived.
  void Take(int64_t wall_us, uint64_t after_report);

  // Returns a time that has passed by both clocks, for deciding whether an item has expired.
  // Returns nothing if the metadata leader has not sent its time recently.
  std::optional<int64_t> EarliestMicros() const;
  std::optional<int64_t> EarliestSeconds() const;
  // Notes the answer of a coordinator that has no time to send, because it does not lead.
  void NoteContact();
  bool HadContactWithin(Duration age_max) const;
  // Returns the node's own time, unless that is certainly ahead of the leader's. A late message
  // never makes it early, so it can date changes and start deadlines.
  int64_t LatestMicros() const;

  // Records the times that the other regions of global tables have confirmed, by table id.
  void TakeExpiryLimits(std::map<uint64_t, int64_t> limits_us);
  // Returns the time through which the items of a global table may expire.
  int64_t ExpiryLimitMicros(uint64_t table) const;

 private:
  const Clock& clock_;
  mutable Mutex mutex_;
  std::map<uint64_t, Instant> reports_ ABSL_GUARDED_BY(mutex_);  // the newest ones
  std::optional<Instant> taken_ ABSL_GUARDED_BY(mutex_);
  std::optional<Instant> contact_ ABSL_GUARDED_BY(mutex_);
  std::optional<Instant> read_after_ ABSL_GUARDED_BY(mutex_);
  int64_t wall_us_ ABSL_GUARDED_BY(mutex_) = 0;
  std::optional<std::map<uint64_t, int64_t>> expiry_limits_us_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_BACKGROUND_CHECKED_TIME_H_
