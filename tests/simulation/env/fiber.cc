#include "tests/simulation/env/fiber.h"

#include <utility>

#include "common/base/check.h"

namespace ringleader::simulation {
namespace {

constexpr int kFinishingResumesMax = 10'000;

thread_local Fiber* current_fiber = nullptr;

void AwaitTurn(sem_t& turn) {
  while (sem_wait(&turn) != 0) {
  }
}

}  // namespace

Fiber::Fiber(std::function<void()> on_wake) : on_wake_(std::move(on_wake)) {
  sem_init(&to_task_, 0, 0);
  sem_init(&to_caller_, 0, 0);
}

Fiber::~Fiber() {
  CHECK(!has_task_);
  if (thread_.joinable()) {
    sem_post(&to_task_);
    thread_.join();
  }
  sem_destroy(&to_task_);
  sem_destroy(&to_caller_);
}

Fiber* Fiber::Current() { return current_fiber; }

void Fiber::RunTasks() {
  current_fiber = this;
  for (AwaitTurn(to_task_); task_ != nullptr; Suspend()) {
    std::exchange(task_, nullptr)();
    has_task_ = false;
  }
}

void Fiber::Start(Task task) {
  CHECK(!has_task_);
  task_ = std::move(task);
  has_task_ = true;
  if (!thread_.joinable()) thread_ = std::thread([this] { RunTasks(); });
  Resume();
}

void Fiber::Resume() {
  sem_post(&to_task_);
  AwaitTurn(to_caller_);
}

void Fiber::Finish() {
  is_ending_ = true;
  for (int resumes = 0; has_task_; ++resumes) {
    CHECK_LT(resumes, kFinishingResumesMax) << "a task that waits although its process stops";
    Resume();
  }
}

void Fiber::Suspend() {
  sem_post(&to_caller_);
  AwaitTurn(to_task_);
}

}  // namespace ringleader::simulation
