// Mailbox passes callbacks of other threads to an executor that they may outlive. Thread-safe.
#ifndef RINGLEADER_JOBS_TRIGGERS_MAILBOX_H_
#define RINGLEADER_JOBS_TRIGGERS_MAILBOX_H_

#include <utility>

#include "common/base/mutex.h"
#include "common/env/executor.h"

namespace ringleader::triggers {

class Mailbox {
 public:
  explicit Mailbox(Executor& executor) : executor_(&executor) {}

  // Drops the task after Close.
  void Post(Task task) {
    MutexLock lock(mutex_);
    if (executor_ != nullptr) executor_->Post(std::move(task));
  }
  void Close() {
    MutexLock lock(mutex_);
    executor_ = nullptr;
  }

 private:
  Mutex mutex_;
  Executor* executor_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader::triggers

#endif  // RINGLEADER_JOBS_TRIGGERS_MAILBOX_H_
