// Scheduler keeps the jobs of one thread from conflicting with each other. A job waits, in the
// order of arrival, until no running transaction uses one of the keys that it names. Jobs that wait
// for the same key then share one transaction, so a hot counter costs one commit for many clients.
//
// Correctness does not depend on it: every transaction validates its reads.
//
// Threads: the executor of one loop.
#ifndef RINGLEADER_GATEWAY_REDIS_EXECUTION_SCHEDULER_H_
#define RINGLEADER_GATEWAY_REDIS_EXECUTION_SCHEDULER_H_

#include <deque>
#include <list>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "gateway/redis/execution/job.h"

namespace ringleader::redis {

class Scheduler {
 public:
  explicit Scheduler(Engine& engine) : engine_(engine) {}

  // Calls the job's `done` later, with at least one request taken unless it is an empty EXEC.
  void Submit(JobPtr job) { Enqueue(std::move(job), /*is_first=*/false); }

 private:
  struct Waiter;
  using WaiterPtr = std::shared_ptr<Waiter>;
  struct Queue {
    std::list<WaiterPtr> waiters;
    uint64_t holder = 0;  // the number of a batch; 0: none
  };
  using Queues = std::map<Key, Queue>;
  struct Waiter {
    JobPtr job;
    std::vector<Queues::iterator> queues;  // distinct
    size_t bytes = 0;
  };
  struct Batch {
    uint64_t number = 0;
    std::vector<JobPtr> jobs;
    std::vector<Queues::iterator> held;
    size_t requests = 0;
    size_t bytes = 0;
  };

  void Enqueue(JobPtr job, bool is_first);
  static bool MayJoin(const WaiterPtr& waiter, const Batch& batch);
  static void Join(Waiter& waiter, Batch& batch);
  void StartIfFree(const WaiterPtr& first);
  void Finished(const Batch& batch);
  void Release(const std::vector<Queues::iterator>& held);
  void EndLingering(uint64_t batch);

  Engine& engine_;
  Queues queues_;  // only those that have a holder or a waiter
  std::map<uint64_t, std::vector<Queues::iterator>>
      lingering_;  // finished batches that hold their keys
  uint64_t last_batch_ = 0;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_EXECUTION_SCHEDULER_H_
