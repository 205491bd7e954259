#include "common/async/task.h"

namespace ringleader::async {

// The frame of a root destroys itself at its end, and then leaves the scope's list.
struct Scope::Root {
  struct promise_type {
    promise_type() = default;
    ~promise_type() { scope->frames_.erase(place); }
    Root get_return_object() { return {this}; }
    std::suspend_always initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { std::terminate(); }

    Scope* scope = nullptr;
    std::list<std::coroutine_handle<>>::iterator place;
  };

  promise_type* promise = nullptr;
};

Scope::Root Scope::Own(Task<> task) { co_await task; }

void Scope::Spawn(Task<> task) {
  Root::promise_type& promise = *Own(std::move(task)).promise;
  const auto frame = std::coroutine_handle<Root::promise_type>::from_promise(promise);
  promise.scope = this;
  promise.place = frames_.insert(frames_.end(), frame);
  frame.resume();
}

Scope::~Scope() {
  while (!frames_.empty()) frames_.back().destroy();
}

}  // namespace ringleader::async
