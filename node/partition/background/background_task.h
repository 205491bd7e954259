// BackgroundTask is one kind of work that a partition's leader does without a client's request.
//
// The leader runs each task in every round of maintenance, and some also when an event lets them
// continue. A task that can wait asks the node's BackgroundScheduler before each step. Index
// delivery and sealing never ask, because writes wait for them.
//
// Threads: the replica's applier, within a turn of the leader.
#ifndef RINGLEADER_NODE_PARTITION_BACKGROUND_BACKGROUND_TASK_H_
#define RINGLEADER_NODE_PARTITION_BACKGROUND_BACKGROUND_TASK_H_

#include "node/partition/state/admitted_requests.h"

namespace ringleader {

class BackgroundTask {
 public:
  explicit BackgroundTask(const ReplicaContext& context) : context_(context) {}
  virtual ~BackgroundTask() = default;

  void Run() {
    if (const absl::Status ran = Advance(); !ran.ok()) context_.state.store().MarkDamaged(ran);
  }

 protected:
  // Does a bounded amount of work, and adds its effects to the building batch. Errors are the
  // store's.
  virtual absl::Status Advance() = 0;

  // Returns the part of `full_step` that may run now for `table`, or 0 if the task must wait.
  uint64_t Admit(Budget budget, uint64_t table, uint64_t full_step = 1) const {
    if (context_.place.background == nullptr) return full_step;
    BackgroundScheduler& scheduler = context_.place.background->scheduler;
    return scheduler.Admit(budget, {context_.group, table}) ? scheduler.Scaled(budget, full_step)
                                                            : 0;
  }
  void Charge(Budget budget, uint64_t table, uint64_t units) const {
    if (context_.place.background != nullptr)
      context_.place.background->scheduler.Charge(budget, {context_.group, table}, units);
  }

  const ReplicaContext context_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_BACKGROUND_BACKGROUND_TASK_H_
