#include "common/env/executor.h"

#include <string>
#include <thread>
#include <utility>

#include "common/base/check.h"
#include "common/env/system_calls.h"
#include "common/env/task_queue.h"

namespace ringleader {
namespace {

class ThreadExecutor : public Executor {
 public:
  explicit ThreadExecutor(absl::string_view name)
      : queue_(std::make_shared<TaskQueue>(*this, &SetCurrent)),
        thread_([this] { queue_->Serve(); }) {
    CHECK_LE(name.size(), 15u) << name;
    NameThread(thread_, std::string(name).c_str());
  }

  ~ThreadExecutor() override { Stop(); }

  void Stop() override {
    CHECK(!IsCurrent()) << "an executor can't wait for its own task";
    if (!queue_->Stop()) return;
    thread_.join();
    queue_->Clear();
  }

  void Post(Task task) override { queue_->Post(std::move(task)); }
  TimerId PostAfter(Duration delay, Task task) override {
    return queue_->PostAfter(delay, std::move(task));
  }
  void Cancel(TimerId timer) override { queue_->Cancel(timer); }
  bool IsCurrent() const override { return Current() == this; }
  Duration BusyTime() const override { return queue_->busy_time(); }

  TaskQueue& queue() const { return *queue_; }

 private:
  const std::shared_ptr<TaskQueue> queue_;
  std::thread thread_;  // last: it starts running with everything above in place
};

class MachineThreads : public Threads {
 public:
  std::unique_ptr<Executor> Start(absl::string_view name) override {
    return std::make_unique<ThreadExecutor>(name);
  }
};

thread_local Executor* current_executor = nullptr;

}  // namespace

Executor* Executor::Current() { return current_executor; }

void Executor::SetCurrent(Executor* executor) { current_executor = executor; }

void SetTurnPolicy(Executor& executor, TurnPolicy policy) {
  if (auto* threaded = dynamic_cast<ThreadExecutor*>(&executor))
    threaded->queue().set_policy(policy);
}

Threads& SystemThreads() {
  static MachineThreads* const threads = new MachineThreads;
  return *threads;
}

}  // namespace ringleader
