// Records the signals that `ringctl lock` must pass on to its command, or that end
// its wait. A signal that the caller ignores, as under nohup, stays ignored.
//
// The handlers are the process's, and stay installed. Only one thread may call these functions.
#ifndef RINGLEADER_CTL_KEY_VALUE_CAUGHT_SIGNALS_H_
#define RINGLEADER_CTL_KEY_VALUE_CAUGHT_SIGNALS_H_

#include <optional>

namespace ringleader::ctl {

struct CaughtSignal {
  int number = 0;
  bool is_from_keyboard = false;  // the terminal has sent it to the whole process group
};

void CatchSignals();
// Returns a signal that has arrived since it was last returned.
std::optional<CaughtSignal> TakeSignal();
// Ends this process as the signal would have, so that a calling shell can tell.
[[noreturn]] void DieBySignal(int number);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_KEY_VALUE_CAUGHT_SIGNALS_H_
