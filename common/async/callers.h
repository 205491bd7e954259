// Callers tells whether the callers of some work still wait for its result. A value; any thread may
// set the flags.
#ifndef RINGLEADER_COMMON_ASYNC_CALLERS_H_
#define RINGLEADER_COMMON_ASYNC_CALLERS_H_

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>

#include "absl/container/inlined_vector.h"

namespace ringleader::async {

// It is set once a caller has gone. Null stands for a caller that always waits.
using DepartureFlag = std::shared_ptr<const std::atomic<bool>>;

inline bool HasLeft(const DepartureFlag& flag) {
  return flag != nullptr && flag->load(std::memory_order_relaxed);
}

class Callers {
 public:
  void Add(DepartureFlag flag) { flags_.push_back(std::move(flag)); }
  // Both return false without any caller.
  bool HasAnyLeft() const { return std::ranges::any_of(flags_, HasLeft); }
  bool HaveAllLeft() const { return !flags_.empty() && std::ranges::all_of(flags_, HasLeft); }

 private:
  absl::InlinedVector<DepartureFlag, 1> flags_;
};

}  // namespace ringleader::async

#endif  // RINGLEADER_COMMON_ASYNC_CALLERS_H_
