// The things that a task (task.h) can wait for: a callback, a time, a signal and a semaphore.
//
//   async::Future<Response> response(loop);
//   router.Execute(request, response.Callback());
//   const Response answered = co_await response;
//
// A task always resumes in a task of its own executor, so the simulator stays deterministic.
//
// Threads: the loop's executor. Only a future's callback and Loop::Post may run on any thread.
#ifndef RINGLEADER_COMMON_ASYNC_FUTURE_H_
#define RINGLEADER_COMMON_ASYNC_FUTURE_H_

#include <coroutine>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <utility>

#include "common/async/loop.h"
#include "common/async/task.h"
#include "common/base/check.h"
#include "common/base/mutex.h"
#include "common/env/executor.h"

namespace ringleader::async {

// Future is the result of an operation that has started. To run several at once, start all and then
// await each. The first result counts. One that arrives after the future's end is dropped.
template <typename Result>
class [[nodiscard]] Future {
 public:
  explicit Future(const Loop& loop) : state_(std::make_shared<State>(loop)) {}
  Future(Future&&) noexcept = default;
  ~Future() {
    if (state_ != nullptr) state_->waiter = nullptr;
  }

  // Returns the function that delivers the result, `delay` after it is called.
  std::function<void(Result)> Callback(Duration delay = Duration(0)) const {
    return [state = state_, delay](Result result) {
      state->loop.Post(
          [state, taken = std::move(result)]() mutable {
            if (state->result.has_value()) return;
            state->result.emplace(std::move(taken));
            if (state->waiter) std::exchange(state->waiter, nullptr).resume();
          },
          delay);
    };
  }

  bool await_ready() const { return state_->result.has_value(); }
  void await_suspend(std::coroutine_handle<> waiter) {
    CHECK(!state_->waiter);
    state_->waiter = waiter;
  }
  Result await_resume() { return *std::move(state_->result); }

 private:
  struct State {
    explicit State(Loop own) : loop(std::move(own)) {}
    const Loop loop;
    std::optional<Result> result;
    std::coroutine_handle<> waiter;
  };
  std::shared_ptr<State> state_;
};

Future<bool> Sleep(const Loop& loop, Duration pause);

// Signal wakes the tasks that wait at that moment. A waiter checks its own condition.
class Signal {
 public:
  explicit Signal(Loop loop) : loop_(std::move(loop)) {}

  // Returns at the next Notify, or after the timeout if there is one. The signal outlives the task.
  Task<> Wait(std::optional<Duration> timeout = std::nullopt);
  void Notify();
  // Returns the number of notifications so far, by which a task sees one that it has missed.
  uint64_t count() const { return count_; }

 private:
  const Loop loop_;
  std::list<std::function<void(bool)>> waiters_;
  uint64_t count_ = 0;
};

// Semaphore gives its permits to tasks in the order in which they ask. A canceled task keeps its
// permit, so all of them must belong to one scope.
class Semaphore {
 public:
  Semaphore(Loop loop, size_t permits) : loop_(std::move(loop)), free_(permits) {}

  Task<> Acquire();
  void Release();
  size_t waiting() const { return waiters_.size(); }

 private:
  const Loop loop_;
  size_t free_;
  std::deque<std::function<void(bool)>> waiters_;
};

}  // namespace ringleader::async

#endif  // RINGLEADER_COMMON_ASYNC_FUTURE_H_
