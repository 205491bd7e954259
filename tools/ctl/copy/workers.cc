#include "ctl/copy/workers.h"

#include "common/base/mutex.h"

namespace ringleader::ctl {

CopyWorkers::CopyWorkers(size_t threads) {
  while (threads_.size() < threads) threads_.push_back(SystemThreads().Start("copy"));
}

absl::Status CopyWorkers::Run(size_t count, const std::function<absl::Status(size_t)>& task) {
  Mutex mutex;
  Condition ended;
  size_t running = threads_.size();
  absl::Status failure;
  std::atomic<size_t> next = 0;
  for (const std::unique_ptr<Executor>& thread : threads_) {
    thread->Post([&] {
      absl::Status status;
      for (size_t number = 0; status.ok() && !has_failed_ && (number = next++) < count;)
        status = task(number);
      MutexLock lock(mutex);
      failure.Update(status);
      has_failed_ = !failure.ok();
      --running;
      ended.NotifyAll();
    });
  }
  MutexLock lock(mutex);
  while (running > 0) ended.Wait(lock);
  return failure;
}

}  // namespace ringleader::ctl
