#include "ctl/key_value/command_guard.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

#include "absl/strings/string_view.h"
#include "ctl/key_value/descendants.h"

namespace ringleader::ctl {
namespace {

constexpr int kGuardPeriodMs = 20;
constexpr absl::string_view kGuardName = "lock-guard";

// `pkill -f` matches the command line, which is in the memory of the original arguments.
void RenameGuard() {
  prctl(PR_SET_NAME, std::string(kGuardName).c_str());
  const int file = open("/proc/self/cmdline", O_RDONLY | O_CLOEXEC);
  std::string line;
  std::array<char, 4096> bytes{};
  for (ssize_t count = 0; (count = read(file, bytes.data(), bytes.size())) > 0;)
    line.append(bytes.data(), count);
  close(file);
  // An emulator or a loader may report other arguments than the program has.
  if (line.size() <= kGuardName.size() || std::strcmp(line.c_str(), program_invocation_name) != 0)
    return;
  std::memset(program_invocation_name, 0, line.size());
  kGuardName.copy(program_invocation_name, kGuardName.size());
}

std::vector<char*> PointersTo(std::vector<std::string>& texts) {
  std::vector<char*> pointers(texts.size() + 1);
  for (size_t i = 0; i < texts.size(); ++i) pointers[i] = texts[i].data();
  return pointers;
}

// Waits for a byte from the guard, and then becomes the program or sends back an errno value.
[[noreturn]] void ExecuteProgram(int socket, GuardedProgram& program) {
  for (int number = 1; number < NSIG; ++number) {
    // A signal that the caller ignores, as under nohup, stays ignored. gRPC ignores SIGPIPE.
    if (std::signal(number, SIG_DFL) == SIG_IGN && number != SIGPIPE) std::signal(number, SIG_IGN);
  }
  if (char go = 0; read(socket, &go, 1) == 1) {
    sigprocmask(SIG_SETMASK, &program.signal_mask, nullptr);
    execvpe(program.words[0].c_str(), PointersTo(program.words).data(),
            PointersTo(program.environment).data());
    const int error = errno;
    send(socket, &error, sizeof(error), MSG_NOSIGNAL);
  }
  _exit(1);
}

[[noreturn]] void RunWitness(int socket) {
  sigset_t all;
  sigfillset(&all);
  const timespec no_wait{};
  for (char question = 0; read(socket, &question, 1) == 1;) {
    sigset_t received;
    sigemptyset(&received);
    for (int number = 0; (number = sigtimedwait(&all, nullptr, &no_wait)) > 0;)
      sigaddset(&received, number);
    send(socket, &received, sizeof(received), MSG_NOSIGNAL);
  }
  _exit(0);
}

// Makes the kernel kill `process` when this one ends: it closes one end of the pipe first, and
// sends the signal of the other. PR_SET_PDEATHSIG would be cleared when `process` changes its user.
bool KillAtExit(pid_t process) {
  std::array<int, 2> ends{};
  return pipe(ends.data()) == 0 && std::ranges::all_of(ends, [process](int end) {
           return fcntl(end, F_SETOWN, process) == 0 && fcntl(end, F_SETSIG, SIGKILL) == 0 &&
                  fcntl(end, F_SETFL, O_ASYNC) == 0;
         });
}

GuardReport StartProgram(GuardedProgram& program) {
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return {.start_error = errno};
  GuardReport report{.command = fork()};
  if (report.command < 0) return {.start_error = errno};
  if (report.command == 0) {
    close(ends[0]);
    ExecuteProgram(ends[1], program);
  }
  close(ends[1]);
  setsid();
  if (KillAtExit(report.command)) {
    send(ends[0], "!", 1, MSG_NOSIGNAL);
    recv(ends[0], &report.start_error, sizeof(report.start_error), 0);
  } else {
    report.start_error = errno;
  }
  close(ends[0]);
  return report;
}

// Waits for the children that have ended. Returns false if no child is left.
bool ReapChildren(GuardReport& report) {
  int status = 0;
  pid_t ended = 0;
  while ((ended = waitpid(-1, &status, WNOHANG)) > 0) {
    if (ended != report.command) continue;
    report.command = 0;
    report.wait_status = status;
  }
  return ended == 0;
}

}  // namespace

void RunGuard(int socket, int witness_socket, GuardedProgram program, GuardDeadline deadline) {
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  RenameGuard();
  const pid_t witness = fork();
  if (witness == 0) {
    close(socket);
    RunWitness(witness_socket);
  }
  close(witness_socket);
  GuardReport report = StartProgram(program);
  report.witness = witness;
  send(socket, &report, sizeof(report), MSG_NOSIGNAL);
  sigset_t child_signal;
  sigemptyset(&child_signal);
  sigaddset(&child_signal, SIGCHLD);
  std::array<pollfd, 2> events{{{socket, POLLIN, 0}, {signalfd(-1, &child_signal, 0), POLLIN, 0}}};
  auto& [parent, children] = events;
  while (ReapChildren(report)) {
    if (report.command == 0 || report.has_missed_deadline || parent.fd < 0) {
      if (report.command != 0) kill(report.command, SIGKILL);
      for (const Descendant& process : DescendantsOf(getpid())) kill(process.id, SIGKILL);
    }
    poll(events.data(), events.size(), kGuardPeriodMs);
    if (signalfd_siginfo taken{};
        children.revents != 0 && read(children.fd, &taken, sizeof(taken)) < 0)
      children.fd = -1;
    if (parent.revents != 0) {
      if (read(socket, &deadline, sizeof(deadline)) <= 0) parent.fd = -1;
    } else if (HolderElapsed(deadline.from, SystemClock().Now()) >= deadline.span) {
      report.has_missed_deadline = true;
    }
  }
  send(socket, &report, sizeof(report), MSG_NOSIGNAL);
  _exit(0);
}

}  // namespace ringleader::ctl
