// ringctl lock: runs a command while it holds a lock.
#include "ringleader/lock.h"

#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <iostream>
#include <map>
#include <stop_token>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "ctl/frame/command_line.h"
#include "ctl/frame/context.h"
#include "ctl/key_value/caught_signals.h"
#include "ctl/key_value/guarded_command.h"

namespace ringleader::ctl {
namespace {

constexpr Duration kCommandPollPeriod = std::chrono::milliseconds(20);
constexpr Duration kWaitPollPeriod = std::chrono::milliseconds(5);

struct LockArguments {
  std::string name;
  std::string table = "ringleader-locks";
  uint32_t term_s = LockOptions().term / std::chrono::seconds(1);
  int conflict_exit_code = 1;
  int lost_exit_code = 1;
  int error_exit_code = 1;
  LockOptions options;
  std::vector<std::string> command;
};

// How ringctl ends once it has released the lock.
struct Ending {
  int exit_code = 0;
  int signal = 0;  // if it is set, ringctl dies by it
};

bool IsLockConflict(const absl::Status& status) {
  return KindOf(status) == ErrorKind::kDeadline &&
         (absl::StrContains(status.message(), "another client holds it") ||
          absl::StrContains(status.message(), "it has been broken"));
}

// Waiting for another holder is normal, so a script's log gets only the cluster's errors.
void ReportWait(const absl::Status& reason) {
  if (KindOf(reason) != ErrorKind::kConditionFailed || isatty(STDERR_FILENO) != 0)
    std::cerr << absl::StrCat("ringctl: waiting for ", reason.message(), "\n");
}

// Passes each signal on to the processes that have not received it. Notes a SIGINT in `interrupt`.
void ForwardSignals(const GuardedCommand& command, std::optional<CaughtSignal>& interrupt) {
  std::optional<CaughtSignal> signal = TakeSignal();
  if (!signal.has_value()) return;
  // `timeout` signals its child first, and then the whole group.
  BlockFor(kCommandPollPeriod);
  std::map<int, CaughtSignal> signals;
  for (; signal.has_value(); signal = TakeSignal()) signals.emplace(signal->number, *signal);
  const sigset_t of_group = command.TakeGroupSignals();
  for (const auto& [number, caught] : signals) {
    if (number == SIGINT) interrupt = caught;
    // Only the command knows what these mean, and they would kill its helpers.
    const bool is_private = number == SIGUSR1 || number == SIGUSR2 || number == SIGALRM;
    const bool has_reached_group = caught.is_from_keyboard || sigismember(&of_group, number) == 1;
    command.Signal(number, {.has_descendants = !is_private, .has_own_group = !has_reached_group});
  }
}

// After Ctrl-C, bash continues its script unless the program has died by SIGINT.
Ending EndingOf(int wait_status, const std::optional<CaughtSignal>& interrupt) {
  const int code = WIFEXITED(wait_status) ? WEXITSTATUS(wait_status) : 128 + WTERMSIG(wait_status);
  const bool is_interrupted =
      interrupt.has_value() && (interrupt->is_from_keyboard ? code != 0 : code == 128 + SIGINT);
  return {code, is_interrupted ? SIGINT : 0};
}

// The command gets SIGTERM when a sixth of the term is left, and SIGKILL when a thirtieth is.
absl::StatusOr<Ending> RunWhileHeld(Context& context, const LockHandle& lock,
                                    const LockArguments& arguments) {
  const Duration term = arguments.options.term;
  GuardDeadline deadline{SystemClock().Now(), lock.remaining() - term / 30};
  GuardedCommand command;
  RETURN_IF_ERROR(command.Start(arguments.command,
                                absl::StrCat("RINGLEADER_LOCK_TOKEN=", lock.token()), deadline));
  std::optional<CaughtSignal> interrupt;
  std::optional<GuardedCommand::Outcome> outcome;
  bool is_late = false;
  bool is_revoked = false;
  while (!outcome.has_value()) {
    const Instant now = SystemClock().Now();
    const Duration remaining = lock.remaining();
    const Duration promised = deadline.span - HolderElapsed(deadline.from, now);
    // After a break, the next holder still waits for the term, so the command has its usual time.
    is_revoked |= remaining == Duration(0) && promised > Duration(0);
    deadline = {now, is_revoked ? std::min(promised, term / 6 - term / 30) : remaining - term / 30};
    if (remaining < term / 6 && !std::exchange(is_late, true)) command.Signal(SIGTERM, {});
    command.Extend(deadline);
    outcome = command.Await(kCommandPollPeriod);
    ForwardSignals(command, interrupt);
  }
  context.error_exit_code = arguments.lost_exit_code;
  if (is_revoked) {
    return MakeError(ErrorKind::kConditionFailed,
                     absl::StrCat("the lock ", arguments.name,
                                  " was broken or deleted, so its command was ended"));
  }
  if (outcome->has_lost_guard) {
    return MakeError(ErrorKind::kInternal,
                     absl::StrCat("the process lock-guard of the lock ", arguments.name,
                                  " was killed, so its command was ended"));
  }
  if (!is_late && !outcome->has_missed_deadline) return EndingOf(outcome->wait_status, interrupt);
  return MakeError(ErrorKind::kDeadline,
                   absl::StrCat("the lock ", arguments.name,
                                " was not renewed in time, so its command was ended; check "
                                "`ringctl health`, or raise --term-s"));
}

absl::StatusOr<Ending> LockAndRun(Context& context, LockArguments arguments) {
  if (!CanFindDescendants()) {
    return MakeError(
        ErrorKind::kValidation,
        "/proc does not show this process and its children, so the command's "
        "descendants could outlive the lock; mount it with `mount -t proc proc /proc`, "
        "on a kernel with CONFIG_PROC_CHILDREN");
  }
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  ASSIGN_OR_RETURN(const LockTable locks, connection->OpenLocks(arguments.table));
  // A waiter that just died would delay those behind it.
  CatchSignals();
  const std::stop_source stop;
  arguments.options.stop = stop.get_token();
  arguments.options.on_waiting = &ReportWait;
  Future<absl::StatusOr<LockHandle>> taking = locks.LockAsync(arguments.name, arguments.options);
  std::optional<CaughtSignal> signal;
  while (!(signal = TakeSignal()).has_value() && !taking.is_ready()) BlockFor(kWaitPollPeriod);
  if (signal.has_value()) stop.request_stop();
  absl::StatusOr<LockHandle> lock = taking.Wait();
  if (signal.has_value()) return Ending{.signal = signal->number};
  if (IsLockConflict(lock.status())) context.error_exit_code = arguments.conflict_exit_code;
  RETURN_IF_ERROR(lock.status());
  ASSIGN_OR_RETURN(const Ending ending, RunWhileHeld(context, *lock, arguments));
  if (const absl::Status released = lock->Release(); !released.ok())
    std::cerr << "ringctl: the release failed, so the lock ends with its term: "
              << released.message() << "\n";
  return ending;
}

absl::Status RunLock(Context& context, const LockArguments& arguments) {
  context.error_exit_code = arguments.error_exit_code;
  ASSIGN_OR_RETURN(const Ending ending, LockAndRun(context, arguments));
  if (ending.signal != 0) DieBySignal(ending.signal);
  context.exit_code = ending.exit_code;
  return absl::OkStatus();
}

}  // namespace

void AddLockCommand(CLI::App& app, Context& context) {
  CLI::App* command =
      app.add_subcommand("lock",
                         "Run a command while holding a lock. The command gets the fencing token "
                         "in RINGLEADER_LOCK_TOKEN, and is ended if the lock cannot be renewed. "
                         "Otherwise ringctl exits with its exit code");
  const auto arguments = std::make_shared<LockArguments>();
  command->add_option("name", arguments->name, "The lock's name")->required();
  const CLI::Option* words = AddProgramArgument(
      *command, "command", "The command and its arguments. Options of ringctl must precede it");
  command
      ->add_option("--term-s", arguments->term_s,
                   "The lock is lost if it is not renewed for this many seconds")
      ->check(CLI::Range(3, 3600))
      ->capture_default_str();
  command->add_option_function<uint32_t>(
      "--wait-s",
      [arguments](uint32_t seconds) {
        arguments->options.wait_max = std::chrono::seconds(seconds);
      },
      "Fail if a live holder still has the lock after this many seconds");
  command->add_option("--value", arguments->options.value,
                      "The holder's value in an election, which `ringctl locks watch` prints");
  const auto add_exit_code = [command](const char* name, int& code, const char* description) {
    command->add_option(name, code, description)->check(CLI::Range(0, 255))->capture_default_str();
  };
  add_exit_code("--conflict-exit-code", arguments->conflict_exit_code,
                "The exit code if --wait-s ends because another client holds the lock");
  add_exit_code("--lost-exit-code", arguments->lost_exit_code,
                "The exit code if the lock is lost while the command runs");
  add_exit_code(
      "--error-exit-code", arguments->error_exit_code,
      "The exit code if another error, such as an outage, keeps the command from starting");
  command->add_flag("--remove", arguments->options.remove_on_release,
                    "Delete the lock's item at the release, for a name that is used only once");
  command->add_option("--table", arguments->table, "The table of locks")->capture_default_str();
  command->callback([&context, arguments, words] {
    arguments->command = words->results();
    arguments->options.term = std::chrono::seconds(arguments->term_s);
    context.run = [&context, arguments] { return RunLock(context, *arguments); };
  });
}

}  // namespace ringleader::ctl
