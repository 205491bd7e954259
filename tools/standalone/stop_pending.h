// Lets a main thread that has created StopSignals look for a signal without waiting.
#ifndef RINGLEADER_STANDALONE_STOP_PENDING_H_
#define RINGLEADER_STANDALONE_STOP_PENDING_H_

#include <csignal>

namespace ringleader::standalone {

inline bool IsStopPending() {
  sigset_t pending;
  return sigpending(&pending) == 0 &&
         (sigismember(&pending, SIGTERM) == 1 || sigismember(&pending, SIGINT) == 1);
}

}  // namespace ringleader::standalone

#endif  // RINGLEADER_STANDALONE_STOP_PENDING_H_
