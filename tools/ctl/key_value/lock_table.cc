#include "ctl/key_value/lock_table.h"

#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "ctl/frame/cluster_facts.h"
#include "ctl/frame/interruption.h"
#include "ctl/frame/output.h"
#include "ctl/key_value/value_output.h"
#include "ctl/key_value/watch_printer.h"
#include "ringleader/lock.h"

namespace ringleader::ctl {
namespace {

struct LockTableArguments {
  std::string table = "ringleader-locks";
  std::string name;
  LockBreakOptions breaking;
  uint32_t unused_s = 3600;
  int64_t now_ms = 0;  // by the cluster's clock, which holders also use, from before the read
};

std::string LockTimeText(int64_t time_ms) {
  if (time_ms == 0) return "-";
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixMillis(time_ms), absl::UTCTimeZone());
}

// A holder that has not renewed for its term has most likely died.
const char* LockStateText(const LockState& lock, int64_t now_ms) {
  if (!lock.holder.has_value()) return lock.is_broken ? "broken" : "free";
  return lock.holder->renewed_ms < now_ms - lock.term.count() ? "expired" : "held";
}

void AddLockClient(model::JsonWriter& json, const LockClient& client) {
  if (!client.name.empty()) json.Text("client", client.name);
  if (client.since_ms != 0) json.Integer("since_ms", client.since_ms);
  json.Integer("renewed_ms", client.renewed_ms).End();
}

std::string LockJson(const LockState& lock, int64_t now_ms) {
  auto json = model::JsonWriter::Spaced();
  json.Text("name", lock.name).Text("state", LockStateText(lock, now_ms));
  json.Text("token", absl::StrCat(lock.token));
  if (lock.holder.has_value()) {
    AddValue(json.Object("holder").Integer("term_ms", lock.term.count()), lock.value);
    AddLockClient(json, *lock.holder);
  }
  json.Array("waiters");
  for (const LockClient& waiter : lock.waiters) AddLockClient(json.Object(), waiter);
  return json.Line();
}

std::string LockClientText(const LockClient& client) {
  return client.name.empty() ? "-" : OnOneLine(client.name);
}

absl::Status ListLocks(Context& context, const LockTable& locks,
                       const LockTableArguments& arguments) {
  ASSIGN_OR_RETURN(const std::vector<LockState> listed, locks.List());
  Table table({"name", "state", "token", "holder", "since", "waiters"});
  for (const LockState& lock : listed) {
    if (context.is_json()) Print(LockJson(lock, arguments.now_ms));
    const LockClient holder = lock.holder.value_or(LockClient());
    table.Add({OnOneLine(lock.name), LockStateText(lock, arguments.now_ms),
               absl::StrCat(lock.token), LockClientText(holder), LockTimeText(holder.since_ms),
               absl::StrCat(lock.waiters.size())});
  }
  return PrintNow(context.is_json() ? "" : table.Text());
}

absl::Status ShowLock(Context& context, const LockTable& locks,
                      const LockTableArguments& arguments) {
  ASSIGN_OR_RETURN(const LockState lock, locks.Inspect(arguments.name));
  if (context.is_json()) return PrintNow(LockJson(lock, arguments.now_ms));
  Print(absl::StrCat(OnOneLine(lock.name), ": ", LockStateText(lock, arguments.now_ms), ", token ",
                     lock.token));
  if (lock.holder.has_value()) {
    Print(absl::StrCat(", term ", absl::FormatDuration(absl::FromChrono(lock.term)),
                       lock.value.empty() ? "" : ", value ", OnOneLine(lock.value)));
  }
  Table table({"role", "client", "since", "renewed"});
  const auto add = [&table](const char* role, const LockClient& client) {
    table.Add({role, LockClientText(client), LockTimeText(client.since_ms),
               LockTimeText(client.renewed_ms)});
  };
  if (lock.holder.has_value()) add("holder", *lock.holder);
  for (const LockClient& waiter : lock.waiters) add("waiter", waiter);
  return PrintNow(lock.holder.has_value() || !lock.waiters.empty() ? "\n" + table.Text() : "\n");
}

std::string HolderText(const Context& context, const std::optional<LockHolder>& holder) {
  if (!context.is_json())
    return holder ? absl::StrCat(holder->token, "\t", OnOneLine(holder->value), "\n") : "\n";
  auto json = model::JsonWriter::Spaced();
  json.Boolean("held", holder.has_value());
  if (holder.has_value()) AddValue(json.Text("token", absl::StrCat(holder->token)), holder->value);
  return json.Line();
}

absl::Status WatchLock(Context& context, const LockTable& locks,
                       const LockTableArguments& arguments) {
  WatchPrinter printer;
  const WatchHandle watch = locks.Watch(
      arguments.name,
      printer.Callback([&context](const auto& holder) { return HolderText(context, holder); }));
  return printer.AwaitEnd();
}

absl::Status BreakLock(Context& context, const LockTable& locks,
                       const LockTableArguments& arguments) {
  RETURN_IF_ERROR(locks.Break(arguments.name, arguments.breaking));
  const bool is_free = arguments.breaking.now;
  if (context.is_json()) {
    return PrintNow(model::JsonWriter::Spaced()
                        .Text("name", arguments.name)
                        .Text("state", is_free ? "free" : "broken")
                        .Line());
  }
  return PrintNow(absl::StrCat(
      OnOneLine(arguments.name),
      is_free ? " was freed\n" : " is broken; a waiter takes it after the old holder's term\n"));
}

absl::Status PruneLocks(Context& context, const LockTable& locks,
                        const LockTableArguments& arguments) {
  ASSIGN_OR_RETURN(const uint64_t pruned, locks.Prune(std::chrono::seconds(arguments.unused_s)));
  return PrintCount(context, "deleted", pruned);
}

}  // namespace

void AddLockTableCommands(CLI::App& app, Context& context) {
  CLI::App* group = app.add_subcommand("locks", "List, show, watch, break and prune locks");
  group->require_subcommand(1);
  const auto arguments = std::make_shared<LockTableArguments>();
  const auto add = [&](const char* name, decltype(&ListLocks) run, const char* description) {
    CLI::App* command = group->add_subcommand(name, description);
    if (run == &ShowLock || run == &WatchLock || run == &BreakLock)
      command->add_option("name", arguments->name, "The lock's name")->required();
    command->add_option("--table", arguments->table, "The table of locks")->capture_default_str();
    command->callback([&context, arguments, run] {
      context.run = [&context, arguments, run]() -> absl::Status {
        std::optional<Interruption> interruption;
        ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
        // The follower of an election may start before the first candidate.
        const absl::StatusOr<LockTable> locks =
            run == &WatchLock ? connection->OpenLocks(arguments->table)
                              : connection->OpenExistingLocks(arguments->table);
        if (run == &WatchLock) interruption.emplace();
        arguments->now_ms = ClusterMicros(*connection) / 1000;
        if (locks.ok()) return run(context, *locks, *arguments);
        if (KindOf(locks.status()) != ErrorKind::kTableNotFound) return locks.status();
        return MakeError(ErrorKind::kTableNotFound,
                         absl::StrCat("no lock has been taken in ", arguments->table,
                                      ", because that table does not exist"));
      };
    });
    return command;
  };
  add("list", &ListLocks, "List the locks that are held, broken or waited for");
  add("show", &ShowLock, "Show the holder of a lock, and its waiters in their order");
  add("watch", &WatchLock,
      "Print the holder's token, a tab and its value, and then those of later holders. A free lock "
      "is an empty line. It creates the table if that is missing");
  CLI::App* breaking = add("break", &BreakLock,
                           "Take a lock from its holder, and raise its token. The next holder "
                           "still waits for the old holder's term");
  breaking->add_option_function<uint64_t>(
      "--token", [arguments](uint64_t token) { arguments->breaking.token = token; },
      "Fail unless the holder has this token");
  breaking->add_flag("--now", arguments->breaking.now,
                     "Free it at once. Use this only if the old holder has ended");
  add("prune", &PruneLocks,
      "Delete the items of free locks, and print their number. A client before release 0.12 "
      "starts the tokens of a deleted lock again")
      ->add_option("--unused-s", arguments->unused_s,
                   "Keep the locks that were used within this many seconds")
      ->capture_default_str();
}

}  // namespace ringleader::ctl
