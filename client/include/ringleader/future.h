// Future<T> is the result of an operation that has already started. A C++20 coroutine can await it,
// and can return one.
//
//   ringleader::Future<absl::Status> Greet(ringleader::TableHandle messages) {
//     auto put = messages.PutAsync({{"room", "lobby"}, {"at", 17}});
//     co_return (co_await put).status();
//   }
//
// Threads: a result that is ready, such as a cache hit, is delivered on the caller's thread. Any
// other continuation runs on the client's thread, under the rules for its callbacks: it must not
// block or destroy the client.
//
// Invariants:
//   1. The result is taken at most once: by co_await, Wait, OnReady or Then (CHECK).
//   2. Dropping a future does not cancel its operation.
//   3. A coroutine is not destroyed while it awaits a future.
#ifndef RINGLEADER_CLIENT_INCLUDE_RINGLEADER_FUTURE_H_
#define RINGLEADER_CLIENT_INCLUDE_RINGLEADER_FUTURE_H_

#include <atomic>
#include <coroutine>
#include <exception>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"

namespace ringleader {
namespace future_internal {

// The meeting of one producer and one consumer. The second of them to arrive continues the work.
class Rendezvous {
 public:
  void Complete();
  // Registers the only consumer. Returns true if the result is ready.
  bool Claim();
  // Returns false, and leaves `continuation` with the caller, if the result is ready.
  bool Defer(absl::AnyInvocable<void()>& continuation);
  void Wait();
  bool is_ready() const { return (arrived_.load() & kProducer) != 0; }

 private:
  static constexpr int kProducer = 1;
  static constexpr int kConsumer = 2;
  std::atomic<int> arrived_ = 0;
  bool is_claimed_ = false;
  absl::AnyInvocable<void()> continuation_;
};

template <typename T>
struct State : Rendezvous {
  T Take() {
    if (exception) std::rethrow_exception(exception);
    return *std::move(result);
  }

  std::optional<T> result;
  std::exception_ptr exception;  // only a coroutine can end with one
};

}  // namespace future_internal

template <typename T>
class [[nodiscard]] Future {
 public:
  class promise_type;

  Future(Future&&) noexcept = default;
  Future& operator=(Future&&) noexcept = default;

  // Calls `start` with a callback that must receive the result exactly once. This makes a future of
  // any callback form of Client.
  template <typename Function>
  static Future Start(Function start) {
    Future future;
    start([state = future.state_](T result) {
      state->result.emplace(std::move(result));
      state->Complete();
    });
    return future;
  }
  static Future Ready(T result) {
    return Start([&result](auto done) { done(std::move(result)); });
  }

  bool is_ready() const { return state_->is_ready(); }

  // Blocks until the result is ready. It must not be called on a thread of a client (CHECK).
  // Like co_await, it rethrows the exception of a coroutine.
  T Wait() {
    state_->Wait();
    return state_->Take();
  }

  // Passes the result to `done`. An exception of a coroutine ends the process here.
  void OnReady(absl::AnyInvocable<void(T)> done) {
    absl::AnyInvocable<void()> deliver =
        [state = state_, receive = std::move(done)]() mutable noexcept { receive(state->Take()); };
    if (state_->Claim() || !state_->Defer(deliver)) deliver();
  }

  // Returns the future of `function(result)`.
  template <typename Function>
  auto Then(Function function) {
    return Future<std::invoke_result_t<Function, T>>::Start([&](auto done) {
      OnReady([done, apply = std::move(function)](T result) mutable {
        done(apply(std::move(result)));
      });
    });
  }

  auto operator co_await() & { return Awaiter{state_.get()}; }
  auto operator co_await() && {
#if defined(__GNUC__) && !defined(__clang__) && __GNUC__ < 13
    // It frees memory twice if a co_await expression has a temporary aggregate, such as options.
    static_assert(sizeof(T) == 0,
                  "GCC 12 miscompiles co_await of a call: write `auto f = call(); co_await f;`");
#endif
    return Awaiter{state_.get()};
  }

 private:
  using State = future_internal::State<T>;

  struct Awaiter {
    bool await_ready() const { return state->Claim(); }
    bool await_suspend(std::coroutine_handle<> coroutine) const {
      absl::AnyInvocable<void()> resume = coroutine;
      return state->Defer(resume);
    }
    T await_resume() const { return state->Take(); }

    State* state;
  };

  explicit Future(std::shared_ptr<State> state = std::make_shared<State>())
      : state_(std::move(state)) {}

  std::shared_ptr<State> state_;
};

template <typename T>
class Future<T>::promise_type {
 public:
  Future get_return_object() { return Future(state_); }
  std::suspend_never initial_suspend() { return {}; }
  void return_value(T result) { state_->result.emplace(std::move(result)); }
  void unhandled_exception() { state_->exception = std::current_exception(); }
  auto final_suspend() noexcept { return Finish(); }

 private:
  // The coroutine's parameters are destroyed first, because the consumer may free their referents.
  struct Finish : std::suspend_always {
    void await_suspend(std::coroutine_handle<promise_type> coroutine) const noexcept {
      const std::shared_ptr<State> state = std::move(coroutine.promise().state_);
      coroutine.destroy();
      state->Complete();
    }
  };

  std::shared_ptr<State> state_ = std::make_shared<State>();
};

// GCC warns of the coroutine's own frame if T is from an anonymous namespace.
#pragma GCC diagnostic push
#ifndef __clang__
#pragma GCC diagnostic ignored "-Wsubobject-linkage"
#endif
// Returns the future of all results, in the order of `futures`.
template <typename T>
Future<std::vector<T>> WhenAll(std::vector<Future<T>> futures) {
  std::vector<T> results;
  results.reserve(futures.size());
  for (Future<T>& future : futures) {
    T result = co_await future;
    results.push_back(std::move(result));
  }
  co_return results;
}
#pragma GCC diagnostic pop

}  // namespace ringleader

#endif  // RINGLEADER_CLIENT_INCLUDE_RINGLEADER_FUTURE_H_
