// The guard is the process between `ringctl lock` and its command. It kills the command and all
// its descendants when the command exits, when the deadline passes, or when ringctl dies.
//
// It is a subreaper, so orphans remain its descendants. It has a session and a name of its own, so
// a signal to the job or to every `ringctl` neither kills nor stops it. The command stays in the
// caller's process group, and so keeps the caller's terminal.
//
// The guard also leaves a witness in that group. A process cannot tell whether a signal was sent to
// its whole group, in which case the command has it already. The witness gets only such signals.
#ifndef RINGLEADER_CTL_KEY_VALUE_COMMAND_GUARD_H_
#define RINGLEADER_CTL_KEY_VALUE_COMMAND_GUARD_H_

#include <sys/types.h>

#include <csignal>
#include <string>
#include <vector>

#include "common/env/clock.h"

namespace ringleader::ctl {

// ringctl sends one of these to the guard for each extension. The deadline is `span` after `from`.
struct GuardDeadline {
  Instant from;
  Duration span;
};

// The guard sends one when it has started the command, and one when no descendant is left.
struct GuardReport {
  pid_t command = 0;
  pid_t witness = 0;
  int start_error = 0;  // an errno value
  int wait_status = 0;
  bool has_missed_deadline = false;
};

struct GuardedProgram {
  std::vector<std::string> words;
  std::vector<std::string> environment;
  sigset_t signal_mask = {};
};

// Runs in the child of a fork, with all signals blocked. `socket` carries the messages above. The
// witness answers each byte on `witness_socket` with the sigset_t that it has received since. The
// parent has threads, so this takes no lock but the allocator's, which the C library resets.
[[noreturn]] void RunGuard(int socket, int witness_socket, GuardedProgram program,
                           GuardDeadline deadline);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_KEY_VALUE_COMMAND_GUARD_H_
