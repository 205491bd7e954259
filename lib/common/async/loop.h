// Loop passes callbacks to an executor that they may outlive, such as the events of a network call.
// Copies share their state. Thread-safe.
#ifndef RINGLEADER_COMMON_ASYNC_LOOP_H_
#define RINGLEADER_COMMON_ASYNC_LOOP_H_

#include <memory>

#include "absl/functional/function_ref.h"
#include "common/env/executor.h"

namespace ringleader::async {

class Loop {
 public:
  explicit Loop(Executor& executor);

  // Drops the task after Close.
  void Post(ringleader::Task task, Duration delay = Duration(0)) const;
  // Runs `step` on this thread, unless the loop is closed. Close waits for it.
  void WhileOpen(absl::FunctionRef<void(Executor&)> step) const;
  // Must be called before the executor is destroyed.
  void Close();

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace ringleader::async

#endif  // RINGLEADER_COMMON_ASYNC_LOOP_H_
