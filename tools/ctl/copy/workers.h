// CopyWorkers runs blocking tasks on a fixed number of threads. One thread may call it.
#ifndef RINGLEADER_CTL_COPY_WORKERS_H_
#define RINGLEADER_CTL_COPY_WORKERS_H_

#include <atomic>
#include <functional>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "common/env/executor.h"

namespace ringleader::ctl {

class CopyWorkers {
 public:
  explicit CopyWorkers(size_t threads);

  // Calls `task` with each number below `count`, and waits. After an error it starts no more tasks,
  // and returns the first error.
  absl::Status Run(size_t count, const std::function<absl::Status(size_t)>& task);
  // Returns true if a long task should end early. Tasks may call it.
  bool has_failed() const { return has_failed_; }

 private:
  std::atomic<bool> has_failed_ = false;
  std::vector<std::unique_ptr<Executor>> threads_;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_COPY_WORKERS_H_
