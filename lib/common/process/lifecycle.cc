#include "common/process/lifecycle.h"

#include <pthread.h>

#include <cerrno>

#include "common/base/check.h"
#include "common/base/mutex.h"
#include "common/process/heap.h"

namespace ringleader {

StopSignals::StopSignals() {
  sigemptyset(&signals_);
  sigaddset(&signals_, SIGTERM);
  sigaddset(&signals_, SIGINT);
  pthread_sigmask(SIG_BLOCK, &signals_, nullptr);
}

int StopSignals::Wait() const {
  constexpr timespec kTimeout{.tv_sec = HeapTrimmer::kPeriod.count()};
  for (HeapTrimmer trimmer;; trimmer.Tick()) {
    if (const int number = sigtimedwait(&signals_, nullptr, &kTimeout); number > 0) return number;
    CHECK(errno == EAGAIN || errno == EINTR);
  }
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
