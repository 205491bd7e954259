// ListedStates holds the prefixes that callers of List are reading page by page, so that all their
// pages are one state. It is only a cache: a state that is gone is read again. Thread-safe.
#ifndef RINGLEADER_GATEWAY_KEY_VALUE_LISTED_STATES_H_
#define RINGLEADER_GATEWAY_KEY_VALUE_LISTED_STATES_H_

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "common/base/mutex.h"
#include "common/flow/byte_budget.h"

namespace ringleader::gateway {

class ListedStates {
 public:
  struct State {
    explicit State(std::shared_ptr<flow::ByteBudget> budget)
        : memory(std::move(budget), flow::ByteBudget::Use::kWork) {}

    std::string bucket;
    std::string prefix;
    std::map<std::string, std::string> values;
    flow::ByteBudget::Charge memory;
  };

  // Holds a state under a random id. The oldest ones go while all exceed `bytes_max`.
  void Put(uint64_t id, std::shared_ptr<const State> state, uint64_t bytes_max);
  // Removes a state and returns it, or returns null.
  std::shared_ptr<const State> Take(uint64_t id);
  // Drops all states, whose memory a call needs. Returns false if there was none.
  bool Clear();

 private:
  Mutex mutex_;
  // The oldest first. Each has about 1 MiB or more, so they are few.
  std::list<std::pair<uint64_t, std::shared_ptr<const State>>> held_ ABSL_GUARDED_BY(mutex_);
  uint64_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_KEY_VALUE_LISTED_STATES_H_
