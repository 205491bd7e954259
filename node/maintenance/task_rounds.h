// TaskRounds posts periodic tasks in rounds. An executor that has not finished its previous round
// skips the next one, so tasks cannot pile up behind a stalled disk.
//
// Not thread-safe.
#ifndef RINGLEADER_NODE_MAINTENANCE_TASK_ROUNDS_H_
#define RINGLEADER_NODE_MAINTENANCE_TASK_ROUNDS_H_

#include <map>
#include <memory>
#include <utility>

#include "common/env/executor.h"

namespace ringleader {

class TaskRounds {
 public:
  void Begin() {
    for (auto& [executor, round] : rounds_) round.is_skipped = round.token.use_count() > 1;
  }

  template <typename Function>
  void Post(Executor& executor, Function function) {
    const Round& round = rounds_[&executor];
    if (!round.is_skipped)
      executor.Post([token = round.token, task = std::move(function)] { task(); });
  }

 private:
  struct Round {
    std::shared_ptr<const int> token = std::make_shared<int>();  // each queued task has a copy
    bool is_skipped = false;
  };

  std::map<const Executor*, Round> rounds_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_MAINTENANCE_TASK_ROUNDS_H_
