// Task is a coroutine that starts when it is awaited, and Scope runs tasks that nobody awaits.
//
//   async::Task<absl::Status> Copy(Shard shard) {
//     CO_ASSIGN_OR_RETURN(const Page page, co_await Read(shard));
//     co_return co_await Write(page);
//   }
//
// Destroying a Scope cancels its tasks: their frames are destroyed where they are suspended.
//
// Rules for coroutines:
//   1. Arguments are taken by value, unless the caller awaits the task at once or outlives it.
//   2. A lambda is never a coroutine, because its captures would die at the first suspension.
//   3. co_await is a whole statement, initializer or returned value, and its operand has no braced
//      temporary, lambda or `?:`. g++ 12 destroys such temporaries twice.
//   4. No variable is a lambda or has a type of an anonymous namespace. g++ warns about such a
//      frame in a unity build.
//
// Threads: a task and its scope belong to one executor.
#ifndef RINGLEADER_COMMON_ASYNC_TASK_H_
#define RINGLEADER_COMMON_ASYNC_TASK_H_

#include <coroutine>
#include <exception>
#include <list>
#include <optional>
#include <utility>

#include "common/base/status.h"

namespace ringleader::async {

template <typename Result>
class TaskResult {
 public:
  void return_value(Result result) { result_.emplace(std::move(result)); }
  Result Take() { return *std::move(result_); }

 private:
  std::optional<Result> result_;
};

template <>
class TaskResult<void> {
 public:
  void return_void() {}
  void Take() {}
};

template <typename Result = void>
class [[nodiscard]] Task {
 public:
  struct promise_type : TaskResult<Result> {
    struct ResumeCaller : std::suspend_always {
      std::coroutine_handle<> await_suspend(std::coroutine_handle<promise_type> ended) noexcept {
        return ended.promise().caller;
      }
    };

    // Without a constructor, the promise would be initialized from the coroutine's arguments.
    promise_type() = default;
    Task get_return_object() { return Task(*this); }
    std::suspend_always initial_suspend() { return {}; }
    ResumeCaller final_suspend() noexcept { return {}; }
    void unhandled_exception() { std::terminate(); }

    std::coroutine_handle<> caller = std::noop_coroutine();
  };

  Task(Task&& other) noexcept : frame_(std::exchange(other.frame_, nullptr)) {}
  ~Task() {
    if (frame_) frame_.destroy();
  }

  // A task that ends without suspending returns here, so a loop of them does not grow the stack.
  bool await_ready() {
    frame_.resume();
    return frame_.done();
  }
  void await_suspend(std::coroutine_handle<> caller) { frame_.promise().caller = caller; }
  Result await_resume() { return frame_.promise().Take(); }

 private:
  explicit Task(promise_type& promise)
      : frame_(std::coroutine_handle<promise_type>::from_promise(promise)) {}

  std::coroutine_handle<promise_type> frame_;
};

// Declare a scope after the members that its tasks use. None of its tasks may destroy it.
class Scope {
 public:
  Scope() = default;
  Scope(const Scope&) = delete;
  Scope& operator=(const Scope&) = delete;
  ~Scope();

  // Runs the task until it first suspends.
  void Spawn(Task<> task);

 private:
  struct Root;
  static Root Own(Task<> task);

  std::list<std::coroutine_handle<>> frames_;
};

}  // namespace ringleader::async

// The forms of RETURN_IF_ERROR and ASSIGN_OR_RETURN for coroutines.
#define CO_RETURN_IF_ERROR(expression)                    \
  do {                                                    \
    absl::Status status_or_error = (expression);          \
    if (!status_or_error.ok()) co_return status_or_error; \
  } while (false)
#define CO_ASSIGN_OR_RETURN(declaration, expression) \
  RINGLEADER_CO_ASSIGN(RINGLEADER_CONCAT(status_or_, __LINE__), declaration, expression)
#define RINGLEADER_CO_ASSIGN(temporary, declaration, expression) \
  auto temporary = (expression);                                 \
  if (!temporary.ok()) co_return temporary.status();             \
  declaration = *std::move(temporary)

#endif  // RINGLEADER_COMMON_ASYNC_TASK_H_
