// TaskQueue holds the tasks and timers of a production executor. The executor's own thread runs
// them, or a Turn of another thread does.
//
// Invariants:
//   1. At most one thread runs tasks, and `running_` is true while it does.
//   2. A timer is in both `timers_` and `due_`, or in neither.
//   3. If tasks are ready, a thread is running, the own thread is awake, or a Turn holds the queue.
//
// Thread-safe. It is owned by shared pointers, because a Turn may outlive the executor.
#ifndef RINGLEADER_COMMON_ENV_TASK_QUEUE_H_
#define RINGLEADER_COMMON_ENV_TASK_QUEUE_H_

#include <atomic>
#include <chrono>
#include <deque>
#include <map>
#include <memory>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "common/base/mutex.h"
#include "common/env/executor.h"
#include "common/env/turn.h"

namespace ringleader {

class TaskQueue : public std::enable_shared_from_this<TaskQueue> {
 public:
  using SetCurrent = void (*)(Executor*);

  // `owner` must call Stop, wait for Serve to return, and call Clear before it is destroyed.
  TaskQueue(Executor& owner, SetCurrent set_current) : owner_(owner), set_current_(set_current) {}

  TurnPolicy policy() const { return policy_.load(std::memory_order_relaxed); }
  void set_policy(TurnPolicy policy) { policy_ = policy; }

  // See Executor.
  void Post(Task task);
  TimerId PostAfter(Duration delay, Task task);
  void Cancel(TimerId timer);
  Duration busy_time() {
    MutexLock lock(mutex_);
    return busy_time_;
  }

  // Runs tasks on the calling thread, which becomes the own thread, until Stop.
  void Serve();
  // Returns false if it was stopped before.
  bool Stop();
  // Destroys the tasks that never ran.
  void Clear();

  // Runs the ready tasks, unless another thread does. Returns true if more are ready afterwards.
  // The caller must then call this again, or Wake.
  bool RunHere();
  void Wake();

 private:
  using SteadyTime = std::chrono::steady_clock::time_point;

  bool MayDefer() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Releases the mutex while the tasks run.
  void RunBatch() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Sleep(MutexLock& lock) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void TakeDueTimers() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Executor& owner_;
  const SetCurrent set_current_;
  std::atomic<TurnPolicy> policy_ = TurnPolicy::kNone;

  Mutex mutex_;
  Condition wake_;
  std::atomic<bool> stopping_ = false;  // set under mutex_, so that no wake-up is missed
  bool running_ ABSL_GUARDED_BY(mutex_) = false;
  bool sleeping_ ABSL_GUARDED_BY(mutex_) = false;    // the own thread, and nobody has woken it yet
  bool awaits_run_ ABSL_GUARDED_BY(mutex_) = false;  // it sleeps until another thread's batch ends
  SteadyTime sleeps_until_ ABSL_GUARDED_BY(mutex_);
  Duration batch_time_ ABSL_GUARDED_BY(mutex_){0};  // a moving average
  Duration busy_time_ ABSL_GUARDED_BY(mutex_){0};
  std::deque<Task> ready_ ABSL_GUARDED_BY(mutex_);
  std::deque<Task> batch_;  // belongs to the running thread
  std::map<std::pair<SteadyTime, TimerId>, Task> timers_ ABSL_GUARDED_BY(mutex_);
  absl::flat_hash_map<TimerId, SteadyTime> due_ ABSL_GUARDED_BY(mutex_);
  TimerId last_timer_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_ENV_TASK_QUEUE_H_
