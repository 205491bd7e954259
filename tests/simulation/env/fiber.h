// Fiber runs a task that may wait, on a stack of its own. It uses a thread, which the sanitizers
// understand, but that thread runs only while its caller does not. A run therefore keeps one order.
#ifndef RINGLEADER_TESTS_SIMULATION_ENV_FIBER_H_
#define RINGLEADER_TESTS_SIMULATION_ENV_FIBER_H_

#include <semaphore.h>

#include <functional>
#include <thread>

#include "common/env/executor.h"

namespace ringleader::simulation {

class Fiber {
 public:
  // `on_wake` asks the owner to call Resume.
  explicit Fiber(std::function<void()> on_wake);
  // No task may be suspended.
  ~Fiber();
  Fiber(const Fiber&) = delete;
  Fiber& operator=(const Fiber&) = delete;

  // These return when the task has ended or is suspended.
  void Start(Task task);
  void Resume();
  // Resumes the task until it has ended. It sees is_ending, and its owner has ended its waits.
  void Finish();
  bool has_task() const { return has_task_; }

  // Returns the fiber whose task runs on this thread, or null.
  static Fiber* Current();
  // For the task. It may be resumed without a reason.
  void Suspend();
  bool is_ending() const { return is_ending_; }
  void Wake() { on_wake_(); }

 private:
  void RunTasks();

  const std::function<void()> on_wake_;
  sem_t to_task_{};
  sem_t to_caller_{};
  Task task_;  // null ends the thread
  bool has_task_ = false;
  bool is_ending_ = false;
  std::thread thread_;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_ENV_FIBER_H_
