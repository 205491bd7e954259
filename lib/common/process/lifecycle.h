// What the main thread of a server does: it waits for a signal, and then for the steps of its stop.
#ifndef RINGLEADER_COMMON_PROCESS_LIFECYCLE_H_
#define RINGLEADER_COMMON_PROCESS_LIFECYCLE_H_

#include <csignal>

#include "absl/functional/function_ref.h"
#include "common/env/executor.h"

namespace ringleader {

// StopSignals leaves SIGTERM and SIGINT to the thread that calls Wait. It is created before any
// other thread, because threads inherit the blocked signals.
class StopSignals {
 public:
  StopSignals();

  // Returns the number of the next signal. It trims the heap meanwhile.
  int Wait() const;

 private:
  sigset_t signals_{};
};

// Calls `start`, and blocks until the task that it was given has run. Not for an executor's tasks.
void RunAndWait(absl::FunctionRef<void(Task)> start);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_PROCESS_LIFECYCLE_H_
