// ListedStates holds the prefixes that callers of List are reading page by page, so that all their
// pages are one state. It is only a cache: a state that is gone is read again. Thread-safe.
#ifndef RINGLEADER_GATEWAY_KEY_VALUE_LISTED_STATES_H_
#define RINGLEADER_GATEWAY_KEY_VALUE_LISTED_STATES_H_

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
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
    // The rest belongs to the shard that serves this prefix.
    std::optional<absl::Status> outcome;                            // empty while it is being read
    std::function<void(const std::shared_ptr<State>&)> on_outcome;  // of the call that waits for it
    std::map<std::string, std::string> values;
    std::pair<std::string, uint64_t> digested;  // a key, and the digest of the values up to it
    flow::ByteBudget::Charge memory;
  };

  // Holds a state under a random id. The oldest ones go while all exceed `bytes_max`. Returns the
  // number of this holding.
  uint64_t Put(uint64_t id, std::shared_ptr<State> state, uint64_t bytes_max);
  // Removes a state and returns it, or returns null.
  std::shared_ptr<State> Take(uint64_t id) { return Remove(&Held::id, id); }
  // Drops a state, unless it has been taken since that Put.
  void Expire(uint64_t number) { Remove(&Held::number, number); }
  // Drops all states, whose memory a call needs. Returns false if there was none.
  bool Clear();

 private:
  struct Held {
    uint64_t id = 0;
    uint64_t number = 0;
    uint64_t bytes = 0;
    std::shared_ptr<State> state;
  };

  std::shared_ptr<State> Remove(uint64_t Held::*field, uint64_t value);

  Mutex mutex_;
  // The oldest first. Each has about 1 MiB, or has taken a second to read, so they are few.
  std::list<Held> held_ ABSL_GUARDED_BY(mutex_);
  uint64_t puts_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_KEY_VALUE_LISTED_STATES_H_
