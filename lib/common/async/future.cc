#include "common/async/future.h"

#include "absl/cleanup/cleanup.h"

namespace ringleader::async {

Future<bool> Sleep(const Loop& loop, Duration pause) {
  Future<bool> passed(loop);
  passed.Callback(pause)(true);
  return passed;
}

Task<> Signal::Wait(std::optional<Duration> timeout) {
  Future<bool> woken(loop_);
  if (timeout.has_value()) woken.Callback (*timeout)(false);
  const auto place = waiters_.insert(waiters_.end(), woken.Callback());
  const absl::Cleanup leave = std::function<void()>([this, place] { waiters_.erase(place); });
  co_await woken;
}

void Signal::Notify() {
  ++count_;
  for (std::function<void(bool)>& waiter : waiters_) {
    if (waiter != nullptr) std::exchange(waiter, nullptr)(true);
  }
}

Task<> Semaphore::Acquire() {
  if (free_ > 0) {
    --free_;
    co_return;
  }
  Future<bool> granted(loop_);
  waiters_.push_back(granted.Callback());
  co_await granted;
}

void Semaphore::Release() {
  if (waiters_.empty()) {
    ++free_;
    return;
  }
  waiters_.front()(true);
  waiters_.pop_front();
}

}  // namespace ringleader::async
