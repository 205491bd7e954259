#include "ctl/key_value/guarded_command.h"

#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "ringleader/error.h"

namespace ringleader::ctl {
namespace {

std::vector<std::string> EnvironmentWith(const std::string& variable) {
  std::vector<std::string> environment = {variable};
  for (char** each = environ; *each != nullptr; ++each) {
    if (!absl::StartsWith(*each, variable.substr(0, variable.find('=') + 1)))
      environment.emplace_back(*each);
  }
  return environment;
}

}  // namespace

absl::Status GuardedCommand::Start(std::vector<std::string> words, const std::string& variable,
                                   const GuardDeadline& deadline) {
  const auto failure = [name = words[0]](int error) {
    return MakeError(ErrorKind::kValidation,
                     absl::StrCat("cannot run ", name, ": ", std::strerror(error)));
  };
  std::signal(SIGCHLD, SIG_DFL);  // An inherited SIG_IGN would discard the exit code.
  if (siginfo_t any{}; waitid(P_ALL, 0, &any, WEXITED | WNOHANG | WNOWAIT) == 0)
    strangers_ = DescendantsOf(getpid());
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  std::array<int, 2> ends{};
  std::array<int, 2> witness_ends{};
  for (int* pair : {ends.data(), witness_ends.data()}) {
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0) return failure(errno);
  }
  socket_ = ends[0];
  witness_socket_ = witness_ends[0];
  GuardedProgram program{std::move(words), EnvironmentWith(variable)};
  sigset_t all;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &program.signal_mask);
  guard_ = fork();
  if (guard_ == 0) {
    close(socket_);
    close(witness_socket_);
    RunGuard(ends[1], witness_ends[1], program, deadline);
  }
  GuardReport report{.start_error = guard_ < 0 ? errno : 0};
  pthread_sigmask(SIG_SETMASK, &program.signal_mask, nullptr);
  close(ends[1]);
  close(witness_ends[1]);
  // If the guard has died, Await finds that out too.
  if (guard_ > 0) Receive(report);
  command_ = report.command;
  witness_ = report.witness;
  return report.start_error == 0 ? absl::OkStatus() : failure(report.start_error);
}

GuardedCommand::~GuardedCommand() {
  close(socket_);
  close(witness_socket_);
  if (guard_ > 0) waitpid(guard_, nullptr, 0);
}

// The first call after the guard's exit fails with ECONNRESET if it has left a deadline unread.
bool GuardedCommand::Receive(GuardReport& report) const {
  ssize_t count = 0;
  do {
    count = recv(socket_, &report, sizeof(report), 0);
  } while (count < 0 && (errno == EINTR || errno == ECONNRESET));
  return count > 0;
}

void GuardedCommand::Extend(const GuardDeadline& deadline) const {
  send(socket_, &deadline, sizeof(deadline), MSG_NOSIGNAL | MSG_DONTWAIT);
  if (deadline.span > Duration(0)) return;
  Signal(SIGKILL, {});  // The guard may be paused.
  if (guard_ > 0) kill(guard_, SIGCONT);
}

std::vector<Descendant> GuardedCommand::Processes() const {
  return guard_ > 0 ? DescendantsOf(guard_) : DescendantsOf(getpid(), strangers_);
}

void GuardedCommand::Signal(int signal, Target target) const {
  for (const Descendant& process : Processes()) {
    if (process.id == witness_ || (!target.has_descendants && process.id != command_)) continue;
    if (!target.has_own_group && process.group == getpgrp()) continue;
    kill(process.id, signal);
  }
}

// A witness that is paused or gone has seen nothing. Its late answer is dropped at the next call.
sigset_t GuardedCommand::TakeGroupSignals() const {
  constexpr int kWitnessWaitMs = 500;
  sigset_t received;
  while (recv(witness_socket_, &received, sizeof(received), MSG_DONTWAIT) > 0) continue;
  sigemptyset(&received);
  pollfd answered{witness_socket_, POLLIN, 0};
  if (send(witness_socket_, "?", 1, MSG_NOSIGNAL | MSG_DONTWAIT) == 1 &&
      poll(&answered, 1, kWitnessWaitMs) > 0) {
    recv(witness_socket_, &received, sizeof(received), MSG_DONTWAIT);
  }
  return received;
}

std::optional<GuardedCommand::Outcome> GuardedCommand::Await(Duration wait_max) {
  if (guard_ > 0) {
    pollfd readable{socket_, POLLIN, 0};
    if (poll(&readable, 1, static_cast<int>(wait_max / std::chrono::milliseconds(1))) <= 0)
      return std::nullopt;
    if (GuardReport report; Receive(report))
      return Outcome{report.wait_status, report.has_missed_deadline};
    waitpid(std::exchange(guard_, 0), nullptr, 0);
  }
  const std::vector<Descendant> left = Processes();
  if (left.empty()) return Outcome{.has_lost_guard = true};
  for (const Descendant& process : left) {
    kill(process.id, SIGKILL);
    waitpid(process.id, nullptr, WNOHANG);
  }
  BlockFor(wait_max);
  return std::nullopt;
}

}  // namespace ringleader::ctl
