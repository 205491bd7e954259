#include "common/async/loop.h"

#include <utility>

#include "common/base/mutex.h"

namespace ringleader::async {

struct Loop::State {
  explicit State(Executor* open) : executor(open) {}
  Mutex mutex;
  Executor* executor ABSL_GUARDED_BY(mutex);
};

Loop::Loop(Executor& executor) : state_(std::make_shared<State>(&executor)) {}

void Loop::Post(ringleader::Task task, Duration delay) const {
  WhileOpen([&](Executor& executor) {
    if (delay <= Duration(0)) return executor.Post(std::move(task));
    executor.PostAfter(delay, std::move(task));
  });
}

void Loop::WhileOpen(absl::FunctionRef<void(Executor&)> step) const {
  MutexLock lock(state_->mutex);
  if (state_->executor != nullptr) step(*state_->executor);
}

void Loop::Close() {
  MutexLock lock(state_->mutex);
  state_->executor = nullptr;
}

}  // namespace ringleader::async
