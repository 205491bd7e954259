#include "tests/simulation/env/blocking_waits.h"

#include <pthread.h>

#include <condition_variable>
#include <mutex>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "tests/simulation/env/fiber.h"

namespace ringleader::simulation {
namespace {

thread_local Simulation* waits_advance = nullptr;
thread_local int waits_users = 0;  // each cluster of a simulation is one
// Only one simulation with fibers runs at a time.
std::vector<std::pair<const std::condition_variable*, Fiber*>> waiting_fibers;

}  // namespace

BlockingWaits::BlockingWaits(Simulation& simulation) {
  CHECK(waits_advance == nullptr || waits_advance == &simulation) << "one simulation a thread";
  waits_advance = &simulation;
  ++waits_users;
}

BlockingWaits::~BlockingWaits() {
  if (--waits_users == 0) waits_advance = nullptr;
}

static void Advance() {
  SimulatedThreads* const process = waits_advance->process();
  const bool advanced = process != nullptr ? process->RunWaitedFor() : waits_advance->Step();
  CHECK(advanced) << "a wait that nothing can end";
}

}  // namespace ringleader::simulation

// Takes the place of libstdc++'s, for this program and the shared libraries that it loads.
void std::condition_variable::wait(std::unique_lock<std::mutex>& lock) {
  if (auto* const fiber = ringleader::simulation::Fiber::Current()) {
    auto& waiting = ringleader::simulation::waiting_fibers;
    waiting.emplace_back(this, fiber);
    lock.unlock();
    fiber->Suspend();
    std::erase_if(waiting, [fiber](const auto& each) { return each.second == fiber; });
    lock.lock();
    return;
  }
  if (ringleader::simulation::waits_advance == nullptr) {
    pthread_cond_wait(native_handle(), lock.mutex()->native_handle());
    return;
  }
  lock.unlock();
  ringleader::simulation::Advance();
  lock.lock();
}

// Likewise. A fiber is woken only by this, and not by notify_one.
void std::condition_variable::notify_all() noexcept {
  using ringleader::simulation::Fiber;
  pthread_cond_broadcast(native_handle());
  if (ringleader::simulation::waits_advance == nullptr && Fiber::Current() == nullptr) return;
  for (const auto& [condition, fiber] : ringleader::simulation::waiting_fibers) {
    if (condition == this) fiber->Wake();
  }
}
