#include "common/env/turn.h"

#include <algorithm>

#include "common/base/check.h"
#include "common/env/task_queue.h"

namespace ringleader {
namespace {

// Bounds the time for which a thread neglects its own work.
constexpr int kRunsPerTurnMax = 16;

thread_local Turn* current_turn = nullptr;

}  // namespace

Turn::Turn() {
  CHECK(current_turn == nullptr);
  current_turn = this;
}

Turn::~Turn() {
  current_turn = nullptr;
  WakeAll();
}

void Turn::WakeAll() {
  for (const std::shared_ptr<TaskQueue>& queue : deferred_) queue->Wake();
  deferred_.clear();
}

Turn* Turn::Current() { return current_turn; }

void Turn::Defer(TaskQueue& queue) {
  const auto is_queue = [&queue](const auto& each) { return each.get() == &queue; };
  if (std::ranges::none_of(deferred_, is_queue)) deferred_.push_back(queue.shared_from_this());
}

// Whatever may block runs last, so that nothing urgent waits behind it.
void Turn::Finish(bool may_block) {
  const auto rank = [](const std::shared_ptr<TaskQueue>& queue) {
    const TurnPolicy policy = queue->policy();
    return policy == TurnPolicy::kNeverBlocks ? 0 : (policy == TurnPolicy::kAlwaysBlocks ? 1 : 2);
  };
  for (int runs = 0; !deferred_.empty(); ++runs) {
    const auto next = std::ranges::min_element(deferred_, {}, rank);
    const std::shared_ptr<TaskQueue> queue = std::move(*next);
    deferred_.erase(next);
    const TurnPolicy policy = queue->policy();
    // Only others of its kind are left, and they should run side by side.
    if (policy == TurnPolicy::kMayBlock && !deferred_.empty()) may_block = false;
    const bool may_run =
        policy == TurnPolicy::kNeverBlocks || (policy == TurnPolicy::kMayBlock && may_block);
    if (!may_run || runs >= kRunsPerTurnMax) {
      queue->Wake();
    } else if (queue->RunHere()) {
      Defer(*queue);
    }
  }
}

}  // namespace ringleader
