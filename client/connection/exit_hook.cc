#include "client/connection/exit_hook.h"

#include <cstdlib>
#include <map>
#include <utility>

#include "common/base/fork_mark.h"
#include "common/base/logging.h"
#include "common/base/mutex.h"

namespace ringleader::client {
namespace {

struct ExitSteps {
  // It is never destroyed, because a static client may outlive any other static object.
  static ExitSteps& Get() {
    static auto* const all = new ExitSteps;
    return *all;
  }

  ExitSteps() {
    if (std::atexit([] { Get().Run(); }) != 0)
      LogWarning("Ringleader cannot release its leases at exit");
  }

  void Run() {
    if (made.IsForked()) return;
    const Duration deadline = SystemClock().Now().raw + ExitHook::kWaitMax;
    Start({this, [](ExitSteps* all) {
             MutexLock lock(all->mutex);
             all->have_finished = true;
             all->finished.NotifyAll();
           }});
    MutexLock lock(mutex);
    while (!have_finished && finished.WaitFor(lock, deadline - SystemClock().Now().raw)) {
    }
  }

  void Start(const std::shared_ptr<void>& running) {
    MutexLock lock(mutex);
    for (const auto& [hook, step] : steps) step(running);
  }

  const ForkMark made;
  Mutex mutex;
  Condition finished;
  bool have_finished ABSL_GUARDED_BY(mutex) = false;
  std::map<const ExitHook*, ExitHook::Step> steps ABSL_GUARDED_BY(mutex);
};

}  // namespace

ExitHook::ExitHook(Step step) {
  ExitSteps& all = ExitSteps::Get();
  MutexLock lock(all.mutex);
  all.steps.emplace(this, std::move(step));
}

ExitHook::~ExitHook() {
  ExitSteps& all = ExitSteps::Get();
  if (all.made.IsForked()) return;
  MutexLock lock(all.mutex);
  all.steps.erase(this);
}

}  // namespace ringleader::client
