#include "gateway/key_value/listed_states.h"

#include <algorithm>
#include <utility>

namespace ringleader::gateway {

void ListedStates::Put(uint64_t id, std::shared_ptr<const State> state, uint64_t bytes_max) {
  MutexLock lock(mutex_);
  bytes_ += state->memory.bytes();
  held_.emplace_back(id, std::move(state));
  for (; bytes_ > bytes_max; held_.pop_front()) bytes_ -= held_.front().second->memory.bytes();
}

std::shared_ptr<const ListedStates::State> ListedStates::Take(uint64_t id) {
  MutexLock lock(mutex_);
  const auto found = std::ranges::find(held_, id, [](const auto& each) { return each.first; });
  if (found == held_.end()) return nullptr;
  std::shared_ptr<const State> state = std::move(found->second);
  bytes_ -= state->memory.bytes();
  held_.erase(found);
  return state;
}

bool ListedStates::Clear() {
  MutexLock lock(mutex_);
  bytes_ = 0;
  return !std::exchange(held_, {}).empty();
}

}  // namespace ringleader::gateway
