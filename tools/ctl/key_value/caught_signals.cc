#include "ctl/key_value/caught_signals.h"

#include <unistd.h>

#include <array>
#include <atomic>
#include <csignal>
#include <cstdint>

namespace ringleader::ctl {
namespace {

constexpr std::array kCaughtNumbers = {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGALRM};

enum class Sender : uint8_t { kNone, kKeyboard, kOther };
std::array<std::atomic<Sender>, NSIG> senders;

void RecordSignal(int number, siginfo_t* details, void* /*context*/) {
  const bool is_key = details->si_code == SI_KERNEL && (number == SIGINT || number == SIGQUIT);
  senders[number] = is_key ? Sender::kKeyboard : Sender::kOther;
}

}  // namespace

void CatchSignals() {
  for (const int number : kCaughtNumbers) {
    struct sigaction action {};
    if (sigaction(number, nullptr, &action) != 0 || action.sa_handler == SIG_IGN) continue;
    action.sa_sigaction = &RecordSignal;
    action.sa_flags = SA_SIGINFO | SA_RESTART;
    sigaction(number, &action, nullptr);
  }
}

std::optional<CaughtSignal> TakeSignal() {
  for (const int number : kCaughtNumbers) {
    if (const Sender sender = senders[number].exchange(Sender::kNone); sender != Sender::kNone)
      return CaughtSignal{number, sender == Sender::kKeyboard};
  }
  return std::nullopt;
}

void DieBySignal(int number) {
  std::signal(number, SIG_DFL);
  raise(number);
  _exit(128 + number);  // The first process of a container is immune to its own signals.
}

}  // namespace ringleader::ctl
