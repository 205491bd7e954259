// Deadline tells how long a request is still wanted: until its time has passed, or its caller has
// gone (docs/overload.md). These classes are values, and any thread may set the flags.
#ifndef RINGLEADER_COMMON_FLOW_DEADLINE_H_
#define RINGLEADER_COMMON_FLOW_DEADLINE_H_

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "common/env/clock.h"

namespace ringleader::flow {

// It is set once a caller has gone. Null stands for a caller that always waits.
using DepartureFlag = std::shared_ptr<const std::atomic<bool>>;

// A caller may close its side of a connection and still read the answer. Only one that has waited
// this long before it closes has given up.
inline constexpr Duration kCallerPatienceMin = std::chrono::milliseconds(500);

inline bool HasLeft(const DepartureFlag& flag) {
  return flag != nullptr && flag->load(std::memory_order_relaxed);
}

class Deadline {
 public:
  // Never passes.
  Deadline() = default;
  Deadline(const Instant& began, Duration timeout, DepartureFlag caller = nullptr)
      : began_(began), timeout_(timeout), caller_(std::move(caller)) {}

  // Returns zero or less once the time has passed. A suspended machine's time counts.
  Duration Left(const Instant& now) const {
    return timeout_ == Duration::max() ? timeout_ : timeout_ - HolderElapsed(began_, now);
  }
  bool HasPassed(const Instant& now) const { return Left(now) <= Duration(0); }
  bool HasCallerLeft() const { return HasLeft(caller_); }

 private:
  Instant began_;
  Duration timeout_ = Duration::max();
  DepartureFlag caller_;
};

// The callers of work that serves several requests.
class Callers {
 public:
  void Add(DepartureFlag flag) { flags_.push_back(std::move(flag)); }
  // Both return false without any caller.
  bool HasAnyLeft() const { return std::ranges::any_of(flags_, HasLeft); }
  bool HaveAllLeft() const { return !flags_.empty() && std::ranges::all_of(flags_, HasLeft); }

 private:
  absl::InlinedVector<DepartureFlag, 1> flags_;
};

}  // namespace ringleader::flow

#endif  // RINGLEADER_COMMON_FLOW_DEADLINE_H_
