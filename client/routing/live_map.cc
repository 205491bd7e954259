#include "client/routing/live_map.h"

#include <utility>

namespace ringleader::client {

LiveMap::LiveMap(Executor& executor, Clock& clock, std::function<void()> on_change)
    : executor_(executor), clock_(clock), started_(clock.Now()), on_change_(std::move(on_change)) {}

absl::StatusOr<bool> LiveMap::Apply(const coordinator::v1::MapUpdate& update) {
  absl::StatusOr<bool> applied = map_.Apply(update);
  if (!applied.ok() || !*applied) return applied;
  if (on_change_) on_change_();
  for (auto& [number, waiter] : std::exchange(waiters_, {})) {
    executor_.Cancel(waiter.timer);
    executor_.Post(std::move(waiter.task));
  }
  return true;
}

void LiveMap::WhenChanged(Duration timeout, Task task) {
  const uint64_t number = ++last_waiter_;
  const TimerId timer = executor_.PostAfter(timeout, [this, number] {
    if (auto due = waiters_.extract(number)) due.mapped().task();
  });
  waiters_.emplace(number, Waiter{std::move(task), timer});
}

}  // namespace ringleader::client
