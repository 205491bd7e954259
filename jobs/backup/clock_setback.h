// ClockSetback decides whether a history must withdraw times that it has reported as restorable.
//
// If all clocks jump ahead and come back, the times of day in between occur after all, and the
// history has the wrong changes for them. The metadata leader's clock only raises that suspicion.
// The nodes' next reports must confirm it, so that one wrong clock withdraws nothing.
//
// Not thread-safe.
#ifndef RINGLEADER_JOBS_BACKUP_CLOCK_SETBACK_H_
#define RINGLEADER_JOBS_BACKUP_CLOCK_SETBACK_H_

#include <cstdint>
#include <optional>

#include "jobs/backup/backup_files.h"

namespace ringleader::backup {

class ClockSetback {
 public:
  // Returns nothing unless the history would lose times if `now_us` were the time of day. The
  // manifest lists the steps of its time that exceed `leap_us`.
  static std::optional<ClockSetback> Suspect(const v1::Manifest& manifest, int64_t now_us,
                                             int64_t leap_us);

  // Takes the time that most nodes have reported, `elapsed_us` after `now_us` was read.
  void Observe(int64_t nodes_us, int64_t elapsed_us);
  bool is_decided() const { return is_decided_; }
  // Returns the last time that stays restorable, or nothing if all do. It must be decided.
  std::optional<int64_t> WithdrawsAfter() const;

 private:
  ClockSetback(int64_t exact_until_us, int64_t kept_until_us)
      : exact_until_us_(exact_until_us), kept_until_us_(kept_until_us) {}

  int64_t exact_until_us_;
  int64_t kept_until_us_;
  std::optional<int64_t> first_elapsed_us_;
  int64_t reported_us_ = INT64_MAX;  // the newest observation
  int64_t nodes_then_us_ = 0;        // the nodes' time when the suspicion arose
  bool is_decided_ = false;
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_CLOCK_SETBACK_H_
