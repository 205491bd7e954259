#include "ctl/key_value/guarded_command.h"

#include <poll.h>
#include <spawn.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "ringleader/error.h"

namespace ringleader::ctl {
namespace {

constexpr int kWatchdogPeriodMs = 20;

struct WatchdogMessage {
  GuardedCommand::Deadline deadline;
  pid_t command = 0;
};

// This runs in the child of a process with threads, so it must not allocate or take a lock.
[[noreturn]] void RunWatchdog(int socket, WatchdogMessage latest) {
  sigset_t all;
  sigfillset(&all);
  sigprocmask(SIG_SETMASK, &all, nullptr);
  while (true) {
    pollfd readable{socket, POLLIN, 0};
    if (poll(&readable, 1, kWatchdogPeriodMs) > 0) {
      if (read(socket, &latest, sizeof(latest)) <= 0) break;
    } else if (HolderElapsed(latest.deadline.from, SystemClock().Now()) >= latest.deadline.span) {
      send(socket, "!", 1, MSG_NOSIGNAL | MSG_DONTWAIT);  // See HasMissedDeadline.
      break;
    }
  }
  if (latest.command > 0) kill(-latest.command, SIGKILL);
  kill(-getpid(), SIGKILL);
  _exit(1);
}

// Returns an errno value, or 0.
int SpawnInGroup(std::vector<std::string>& words, std::string& variable, pid_t group,
                 pid_t& process) {
  std::vector<char*> arguments(words.size() + 1);
  for (size_t i = 0; i < words.size(); ++i) arguments[i] = words[i].data();
  std::vector<char*> variables = {variable.data()};
  for (char** each = environ; *each != nullptr; ++each) {
    if (!absl::StartsWith(*each, variable.substr(0, variable.find('=') + 1)))
      variables.push_back(*each);
  }
  variables.push_back(nullptr);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGDEF);
  posix_spawnattr_setpgroup(&attributes, group);
  sigset_t restored;
  sigemptyset(&restored);
  sigaddset(&restored, SIGPIPE);
  sigaddset(&restored, SIGTTOU);
  posix_spawnattr_setsigdefault(&attributes, &restored);
  const int error = posix_spawnp(&process, arguments[0], nullptr, &attributes, arguments.data(),
                                 variables.data());
  posix_spawnattr_destroy(&attributes);
  // Under qemu-user, posix_spawnp returns before the child is in the group, and a signal would miss
  // it. After the child's exec, this call fails and changes nothing.
  if (error == 0) setpgid(process, group);
  return error;
}

}  // namespace

absl::Status GuardedCommand::Start(std::vector<std::string> words, std::string variable,
                                   const Deadline& deadline) {
  const auto failure = [&words](int error) {
    return MakeError(ErrorKind::kValidation,
                     absl::StrCat("cannot run ", words[0], ": ", std::strerror(error)));
  };
  std::signal(SIGCHLD, SIG_DFL);  // An inherited SIG_IGN would discard the exit code.
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return failure(errno);
  socket_ = ends[0];
  watchdog_ = fork();
  if (watchdog_ == 0) {
    close(socket_);
    RunWatchdog(ends[1], {deadline});
  }
  close(ends[1]);
  if (watchdog_ < 0 || setpgid(watchdog_, watchdog_) != 0) return failure(errno);
  if (tcgetpgrp(STDIN_FILENO) == getpgrp()) {
    // The shell does not know the new group, so it could not resume it after a Ctrl-Z.
    std::signal(SIGTSTP, SIG_IGN);
    std::signal(SIGTTOU, SIG_IGN);
    has_terminal_ = tcsetpgrp(STDIN_FILENO, watchdog_) == 0;
  }
  const int error = SpawnInGroup(words, variable, watchdog_, command_);
  return error == 0 ? absl::OkStatus() : failure(error);
}

GuardedCommand::~GuardedCommand() {
  if (has_terminal_) tcsetpgrp(STDIN_FILENO, getpgrp());
  close(socket_);
  if (watchdog_ <= 0) return;
  Signal(SIGKILL);
  waitpid(watchdog_, nullptr, 0);
}

void GuardedCommand::Extend(const Deadline& deadline) const {
  const WatchdogMessage message{deadline, command_};
  const bool is_sent = send(socket_, &message, sizeof(message), MSG_NOSIGNAL | MSG_DONTWAIT) > 0;
  // The command must not run without its watchdog. That may also be paused, with a full socket.
  if ((!is_sent && errno != EAGAIN) || deadline.span <= Duration(0)) Signal(SIGKILL);
}

void GuardedCommand::Signal(int signal) const {
  kill(-watchdog_, signal);
  // Programs such as `timeout` move into a group of their own.
  if (command_ > 0) kill(-command_, signal);
}

bool GuardedCommand::HasMissedDeadline() const {
  int unread_bytes = 0;
  return ioctl(socket_, FIONREAD, &unread_bytes) == 0 && unread_bytes > 0;
}

std::optional<int> GuardedCommand::Poll() const {
  // The command stays a zombie, so that no other process gets its id.
  siginfo_t ended{};
  if (waitid(P_PID, command_, &ended, WEXITED | WNOHANG | WNOWAIT) != 0 || ended.si_pid == 0)
    return std::nullopt;
  return ended.si_code == CLD_EXITED ? ended.si_status : 128 + ended.si_status;
}

}  // namespace ringleader::ctl
