#include "ctl/frame/interruption.h"

#include <unistd.h>

#include <array>
#include <atomic>
#include <csignal>

#include "ringleader/error.h"

namespace ringleader::ctl {
namespace {

constexpr std::array kInterruptingSignals = {SIGINT, SIGTERM, SIGHUP, SIGPIPE};
constexpr unsigned kCleanUpSecondsMax = 5;

std::atomic<int> interrupting_signal = 0;

void NoteInterruption(int number) {
  interrupting_signal = number;
  alarm(kCleanUpSecondsMax);
}

// A signal that is ignored, as under nohup, stays so.
void ReplaceHandlers(void (*from)(int), void (*to)(int)) {
  for (const int number : kInterruptingSignals) {
    struct sigaction action = {};
    if (sigaction(number, nullptr, &action) != 0 || action.sa_handler != from) continue;
    action.sa_handler = to;
    action.sa_flags = static_cast<int>(SA_RESTART | SA_RESETHAND);
    sigaction(number, &action, nullptr);
  }
}

}  // namespace

Interruption::Interruption() { ReplaceHandlers(SIG_DFL, NoteInterruption); }

Interruption::~Interruption() {
  ReplaceHandlers(NoteInterruption, SIG_DFL);
  if (interrupting_signal != 0) static_cast<void>(std::raise(interrupting_signal));
}

absl::Status Interruption::Check() {
  if (interrupting_signal == 0) return absl::OkStatus();
  return MakeError(ErrorKind::kInternal, "a signal has interrupted the command");
}

}  // namespace ringleader::ctl
