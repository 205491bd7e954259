// ringctl lock: runs a command while it holds a lock.
#include "ringleader/lock.h"

#include <atomic>
#include <csignal>
#include <iostream>

#include "absl/strings/str_cat.h"
#include "ctl/frame/context.h"
#include "ctl/key_value/guarded_command.h"

namespace ringleader::ctl {
namespace {

constexpr Duration kCommandPollPeriod = std::chrono::milliseconds(20);
constexpr int kCommandWordsMax = 1 << 20;

struct LockArguments {
  std::string name;
  std::string table = "ringleader-locks";
  uint32_t term_s = LockOptions().term / std::chrono::seconds(1);
  LockOptions options;
  std::vector<std::string> command;
};

std::atomic<int> signal_to_forward = 0;

// Returns the command's exit code. The command gets SIGTERM when a sixth of the term is left, and
// SIGKILL when a thirtieth is.
absl::StatusOr<int> RunWhileHeld(const LockHandle& lock, const LockArguments& arguments) {
  const Duration term = arguments.options.term;
  const auto deadline = [&] {
    return GuardedCommand::Deadline{SystemClock().Now(), lock.remaining() - term / 30};
  };
  for (const int number : {SIGHUP, SIGINT, SIGQUIT, SIGTERM}) {
    // A signal that is ignored, as under nohup, stays so.
    if (std::signal(number, [](int received) { signal_to_forward = received; }) == SIG_IGN)
      std::signal(number, SIG_IGN);
  }
  GuardedCommand command;
  RETURN_IF_ERROR(command.Start(arguments.command,
                                absl::StrCat("RINGLEADER_LOCK_TOKEN=", lock.token()), deadline()));
  for (bool is_late = false;; BlockFor(kCommandPollPeriod)) {
    const std::optional<int> exit_code = command.Poll();
    if (lock.remaining() < term / 6 && !std::exchange(is_late, true)) command.Signal(SIGTERM);
    // After a pause of this process, a renewal can succeed although the command was killed.
    if (exit_code.has_value() && !is_late && !command.HasMissedDeadline()) return *exit_code;
    if (exit_code.has_value()) break;
    if (const int received = signal_to_forward.exchange(0)) command.Signal(received);
    command.Extend(deadline());
  }
  return MakeError(ErrorKind::kDeadline,
                   absl::StrCat("the lock ", arguments.name,
                                " was not renewed in time, so its command was ended; check "
                                "`ringctl health`, or raise --term-s"));
}

absl::Status RunLock(Context& context, const LockArguments& arguments) {
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  ASSIGN_OR_RETURN(const LockTable locks, connection->OpenLocks(arguments.table));
  ASSIGN_OR_RETURN(LockHandle lock, locks.Lock(arguments.name, arguments.options));
  ASSIGN_OR_RETURN(context.exit_code, RunWhileHeld(lock, arguments));
  if (const absl::Status released = lock.Release(); !released.ok())
    std::cerr << "ringctl: the release failed, so the lock ends with its term: "
              << released.message() << "\n";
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
  // As an ordinary list, CLI11 would take a word such as "[a,b]" apart.
  const CLI::Option* words =
      command->add_option("command", "The command and its arguments, after --")
          ->required()
          ->expected(kCommandWordsMax)
          ->allow_extra_args(false)
          ->take_all();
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
  command->add_option("--table", arguments->table, "The table of locks")->capture_default_str();
  command->callback([&context, arguments, words] {
    arguments->command = words->results();
    arguments->options.term = std::chrono::seconds(arguments->term_s);
    context.run = [&context, arguments] { return RunLock(context, *arguments); };
  });
}

}  // namespace ringleader::ctl
