#include "common/process/lifecycle.h"

#include <pthread.h>

#include "common/base/check.h"
#include "common/base/mutex.h"

namespace ringleader {

StopSignals::StopSignals() {
  sigemptyset(&signals_);
  sigaddset(&signals_, SIGTERM);
  sigaddset(&signals_, SIGINT);
  pthread_sigmask(SIG_BLOCK, &signals_, nullptr);
}

int StopSignals::Wait() const {
  int number = 0;
  CHECK_EQ(sigwait(&signals_, &number), 0);
  return number;
}

void RunAndWait(absl::FunctionRef<void(Task)> start) {
  Mutex mutex;
  Condition changed;
  bool is_done = false;
  start([&] {
    MutexLock lock(mutex);
    is_done = true;
    changed.NotifyAll();
  });
  MutexLock lock(mutex);
  while (!is_done) changed.Wait(lock);
}

}  // namespace ringleader
