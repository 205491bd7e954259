#include "gateway/key_value/listed_states.h"

#include <algorithm>
#include <utility>

namespace ringleader::gateway {

uint64_t ListedStates::Put(uint64_t id, std::shared_ptr<State> state, uint64_t bytes_max) {
  MutexLock lock(mutex_);
  const uint64_t bytes = state->memory.bytes();
  bytes_ += bytes;
  held_.push_back({id, ++puts_, bytes, std::move(state)});
  for (; bytes_ > bytes_max; held_.pop_front()) bytes_ -= held_.front().bytes;
  return puts_;
}

std::shared_ptr<ListedStates::State> ListedStates::Remove(uint64_t Held::*field, uint64_t value) {
  MutexLock lock(mutex_);
  const auto found = std::ranges::find(held_, value, field);
  if (found == held_.end()) return nullptr;
  std::shared_ptr<State> state = std::move(found->state);
  bytes_ -= found->bytes;
  held_.erase(found);
  return state;
}

bool ListedStates::Clear() {
  MutexLock lock(mutex_);
  bytes_ = 0;
  return !std::exchange(held_, {}).empty();
}

}  // namespace ringleader::gateway
