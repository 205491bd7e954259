#include "common/env/task_queue.h"

#include <algorithm>
#include <ctime>

namespace ringleader {
namespace {

// Longer batches stay on the executor's own thread, where a wake-up is a small part of their cost.
constexpr Duration kTurnBatchMax = std::chrono::milliseconds(1);
constexpr int kBatchTimeSmoothing = 8;
// Reading a thread's processor time takes a system call, so short batches use the elapsed time.
// The upper bound discounts one during which the thread was preempted.
constexpr Duration kMeteredBatchMin = std::chrono::microseconds(100);
constexpr Duration kUnmeteredBatchMax = 4 * kMeteredBatchMin;

Duration ThreadProcessorTime() {
  timespec time = {};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

// The policy of the executor whose task runs on this thread. A thread that polls never blocks.
thread_local TurnPolicy running_policy = TurnPolicy::kNeverBlocks;

}  // namespace

void TaskQueue::Post(Task task) {
  {
    MutexLock lock(mutex_);
    if (stopping_) return;
    ready_.push_back(std::move(task));
    if (running_ || !sleeping_) return;
    if (MayDefer()) return Turn::Current()->Defer(*this);
    sleeping_ = false;
  }
  // Unlocked: the thread that wakes up would wait for the lock at once.
  wake_.NotifyOne();
}

// An executor that always blocks may get no further post or timer, so its wake-up never waits
// behind a task that may block.
bool TaskQueue::MayDefer() const {
  if (Turn::Current() == nullptr || running_policy == TurnPolicy::kNone) return false;
  if (policy() == TurnPolicy::kAlwaysBlocks) return running_policy == TurnPolicy::kNeverBlocks;
  return policy() != TurnPolicy::kNone && batch_time_ < kTurnBatchMax;
}

TimerId TaskQueue::PostAfter(Duration delay, Task task) {
  MutexLock lock(mutex_);
  const TimerId id = ++last_timer_;
  if (stopping_) return id;
  const SteadyTime due = std::chrono::steady_clock::now() + std::max(delay, Duration(0));
  timers_.emplace(std::make_pair(due, id), std::move(task));
  due_.emplace(id, due);
  if (sleeping_ && due < sleeps_until_) {
    sleeping_ = false;
    wake_.NotifyOne();
  }
  return id;
}

void TaskQueue::Cancel(TimerId timer) {
  Task destroyed_unlocked;
  MutexLock lock(mutex_);
  const auto found = due_.find(timer);
  if (found == due_.end()) return;
  const auto entry = timers_.find({found->second, timer});
  destroyed_unlocked = std::move(entry->second);
  timers_.erase(entry);
  due_.erase(found);
}

void TaskQueue::Serve() {
  Turn turn;
  MutexLock lock(mutex_);
  while (running_ || !stopping_) {
    if (!running_) TakeDueTimers();
    if (running_ || ready_.empty()) {
      Sleep(lock);
      continue;
    }
    RunBatch();
    if (turn.is_empty()) continue;
    lock.Unlock();
    turn.Finish(/*may_block=*/false);
    lock.Lock();
  }
}

bool TaskQueue::Stop() {
  MutexLock lock(mutex_);
  wake_.NotifyOne();
  return !stopping_.exchange(true);
}

void TaskQueue::Clear() {
  // Destroyed after the lock is released, because what they own may post or cancel.
  std::deque<Task> ready;
  std::map<std::pair<SteadyTime, TimerId>, Task> timers;
  MutexLock lock(mutex_);
  ready.swap(ready_);
  timers.swap(timers_);
  due_.clear();
}

bool TaskQueue::RunHere() {
  MutexLock lock(mutex_);
  if (stopping_ || running_ || ready_.empty()) return false;
  RunBatch();
  if (awaits_run_ || (!ready_.empty() && batch_time_ >= kTurnBatchMax)) {
    sleeping_ = false;
    wake_.NotifyOne();
    return false;
  }
  return !ready_.empty();
}

void TaskQueue::Wake() {
  {
    MutexLock lock(mutex_);
    if (running_ || ready_.empty() || !std::exchange(sleeping_, false)) return;
  }
  wake_.NotifyOne();
}

// Takes the whole queue, so that one lock serves many tasks.
void TaskQueue::RunBatch() {
  running_ = true;
  batch_.swap(ready_);
  const bool is_metered = batch_time_ >= kMeteredBatchMin;
  mutex_.Unlock();
  const Duration used_before = is_metered ? ThreadProcessorTime() : Duration(0);
  const SteadyTime began = std::chrono::steady_clock::now();
  Executor* const outer = Executor::Current();
  const TurnPolicy outer_policy = running_policy;
  set_current_(&owner_);
  for (; !batch_.empty() && !stopping_.load(std::memory_order_relaxed); batch_.pop_front()) {
    running_policy = policy();
    batch_.front()();
  }
  batch_.clear();
  running_policy = outer_policy;
  set_current_(outer);
  const Duration took = std::chrono::steady_clock::now() - began;
  const Duration used =
      is_metered ? ThreadProcessorTime() - used_before : std::min(took, kUnmeteredBatchMax);
  mutex_.Lock();
  running_ = false;
  busy_time_ += used;
  batch_time_ += (took - batch_time_) / kBatchTimeSmoothing;
}

void TaskQueue::Sleep(MutexLock& lock) {
  sleeping_ = true;
  sleeps_until_ = timers_.empty() ? SteadyTime::max() : timers_.begin()->first.first;
  const SteadyTime now = std::chrono::steady_clock::now();
  awaits_run_ = running_ && (stopping_ || sleeps_until_ <= now);
  if (timers_.empty() || awaits_run_) {
    wake_.Wait(lock);
  } else {
    wake_.WaitFor(lock, sleeps_until_ - now);
  }
  sleeping_ = awaits_run_ = false;
}

void TaskQueue::TakeDueTimers() {
  if (timers_.empty()) return;
  const SteadyTime now = std::chrono::steady_clock::now();
  while (!timers_.empty() && timers_.begin()->first.first <= now) {
    const auto first = timers_.begin();
    ready_.push_back(std::move(first->second));
    due_.erase(first->first.second);
    timers_.erase(first);
  }
}

}  // namespace ringleader
