// GuardedCommand runs a command in a process group that ends at a deadline, or with this object.
//
// A watchdog process leads the group and kills it. The command therefore also ends in time if this
// process is paused or killed. Not thread-safe.
#ifndef RINGLEADER_CTL_KEY_VALUE_GUARDED_COMMAND_H_
#define RINGLEADER_CTL_KEY_VALUE_GUARDED_COMMAND_H_

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/env/clock.h"

namespace ringleader::ctl {

class GuardedCommand {
 public:
  // The deadline is `span` after `from`.
  struct Deadline {
    Instant from;
    Duration span;
  };

  GuardedCommand() = default;
  ~GuardedCommand();
  GuardedCommand(const GuardedCommand&) = delete;
  GuardedCommand& operator=(const GuardedCommand&) = delete;

  // `variable` has the form NAME=VALUE, and is added to the command's environment.
  absl::Status Start(std::vector<std::string> words, std::string variable,
                     const Deadline& deadline);

  // These require that Start has succeeded.
  void Extend(const Deadline& deadline) const;
  void Signal(int signal) const;
  // Returns the exit code, as a shell reports it, once the command has ended.
  std::optional<int> Poll() const;
  // Returns whether the watchdog has begun to kill the command. Extend cannot undo that.
  bool HasMissedDeadline() const;

 private:
  pid_t watchdog_ = 0;
  pid_t command_ = 0;
  int socket_ = -1;  // to the watchdog
  bool has_terminal_ = false;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_KEY_VALUE_GUARDED_COMMAND_H_
