// IsolatedData gives each access key of --isolate its own copy of the first tables and items, when
// the key sends its first request. Thread-safe; the copies are made in turn on a thread of its own.
#ifndef RINGLEADER_STANDALONE_ISOLATED_DATA_H_
#define RINGLEADER_STANDALONE_ISOLATED_DATA_H_

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "common/base/mutex.h"
#include "common/env/executor.h"

namespace ringleader::standalone {

class IsolatedData {
 public:
  // `create` makes the tables of a prefix, and may block.
  explicit IsolatedData(std::function<absl::Status(const std::string& prefix)> create)
      : create_(std::move(create)) {}

  // Calls `done` when the tables exist. After a failure, the next request tries again.
  void Prepare(const std::string& prefix, std::function<void(absl::Status)> done);
  // Returns when no request waits any more. New keys are refused from now on.
  void Stop();

 private:
  absl::Status CreateOnce(const std::string& prefix);

  const std::function<absl::Status(const std::string&)> create_;
  Mutex mutex_;
  std::set<std::string> prepared_ ABSL_GUARDED_BY(mutex_);
  bool is_stopped_ ABSL_GUARDED_BY(mutex_) = false;
  const std::unique_ptr<Executor> executor_ = SystemThreads().Start("first-data");
};

}  // namespace ringleader::standalone

#endif  // RINGLEADER_STANDALONE_ISOLATED_DATA_H_
