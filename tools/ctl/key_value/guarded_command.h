// GuardedCommand runs a command that ends, with all its descendants, at a deadline or with this
// process.
//
// A guard process kills them (command_guard.h), so they also end in time if this process is paused
// or killed. If the guard is killed instead, this process takes over. Not thread-safe.
#ifndef RINGLEADER_CTL_KEY_VALUE_GUARDED_COMMAND_H_
#define RINGLEADER_CTL_KEY_VALUE_GUARDED_COMMAND_H_

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "ctl/key_value/command_guard.h"
#include "ctl/key_value/descendants.h"

namespace ringleader::ctl {

class GuardedCommand {
 public:
  struct Target {
    bool has_descendants = true;
    bool has_own_group = true;  // false leaves out the processes in this process's group
  };
  struct Outcome {
    int wait_status = 0;
    bool has_missed_deadline = false;
    bool has_lost_guard = false;
  };

  GuardedCommand() = default;
  ~GuardedCommand();
  GuardedCommand(const GuardedCommand&) = delete;
  GuardedCommand& operator=(const GuardedCommand&) = delete;

  // `variable` has the form NAME=VALUE, and is added to the command's environment.
  absl::Status Start(std::vector<std::string> words, const std::string& variable,
                     const GuardDeadline& deadline);

  // These require that Start has succeeded.
  void Extend(const GuardDeadline& deadline) const;
  void Signal(int signal, Target target) const;
  // Returns the signals that the whole process group has received since the previous call.
  sigset_t TakeGroupSignals() const;
  // Waits for up to `wait_max`. Returns the outcome once neither the command nor a descendant runs.
  std::optional<Outcome> Await(Duration wait_max);

 private:
  std::vector<Descendant> Processes() const;
  // Returns false if the guard has ended without a report.
  bool Receive(GuardReport& report) const;

  pid_t guard_ = 0;  // 0 once it has died
  pid_t command_ = 0;
  pid_t witness_ = 0;
  int socket_ = -1;  // to the guard
  int witness_socket_ = -1;
  // A shell can leave children to this process, such as those of `> >(tee log)`.
  std::vector<Descendant> strangers_;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_KEY_VALUE_GUARDED_COMMAND_H_
