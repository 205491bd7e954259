#include "redis/commands/command.h"

#include <algorithm>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "redis/commands/notifications.h"
#include "redis/protocol/numbers.h"

namespace ringleader::redis {
namespace {

constexpr size_t kQuotedBytesMax = 128;

absl::Status Ping(Call& call) {
  if (call.size() > 2) return WrongArity("ping");
  if (call.size() == 2) return call.ReplyBulk(call[1]);
  call.reply.Simple("PONG");
  return absl::OkStatus();
}

absl::Status Echo(Call& call) { return call.ReplyBulk(call[1]); }

absl::Status Time(Call& call) {
  call.reply.Array(2);
  call.reply.Bulk(absl::StrCat(call.keyspace.latest_ms() / 1000));
  return call.ReplyBulk(absl::StrCat(call.keyspace.latest_ms() % 1000 * 1000));
}

absl::Status Select(Call& call) {
  ASSIGN_OR_RETURN(call.database, DatabaseOf(call[1]));
  return call.ReplyOk();
}

// Runs only inside MULTI, where EXEC has already ended the watches.
absl::Status Unwatch(Call& call) { return call.ReplyOk(); }

// Every acknowledged write is on a majority already, and no Redis server replicates this one.
absl::Status WaitForReplicas(Call& call) {
  RETURN_IF_ERROR(IntegerOf(call[1]).status());
  RETURN_IF_ERROR(IntegerFrom(0, call[2], "timeout is negative or not an integer").status());
  return call.ReplyInteger(0);
}

// Every acknowledged write has been synced already.
absl::Status WaitForSync(Call& call) {
  ASSIGN_OR_RETURN(const int64_t local, IntegerOf(call[1]));
  if (local != 0 && local != 1) return Refusal("value is out of range, value must between 0 and 1");
  RETURN_IF_ERROR(CountOf(call[2]).status());
  RETURN_IF_ERROR(IntegerFrom(0, call[3], "timeout is negative or not an integer").status());
  call.reply.Array(2);
  call.reply.Integer(1);
  return call.ReplyInteger(0);
}

absl::Status DescribeRole(Call& call) {
  call.reply.Array(3);
  call.reply.Bulk("master");
  call.reply.Integer(0);
  call.reply.Array(0);
  return absl::OkStatus();
}

// Every gateway serves every key, so a client's preference for a kind of server changes nothing.
absl::Status AcceptRouting(Call& call) { return call.ReplyOk(); }

std::vector<Command> GeneralCommands() {
  constexpr uint32_t kSubscription = kSession | kSubscribes;
  constexpr KeyPositions kScriptKeys = {.count_at = 2};
  return {{"ping", -1, kReads, Ping, kNoKeys},
          {"echo", 2, kReads, Echo, kNoKeys},
          {"time", 1, kReads, Time, kNoKeys},
          {"select", 2, kSession, Select, kNoKeys},
          {"unwatch", 1, kSession, Unwatch, kNoKeys},
          {"watch", -2, kSession, nullptr, kAllKeys},
          {"multi", 1, kSession, nullptr, kNoKeys},
          {"exec", 1, kSession, nullptr, kNoKeys},
          {"discard", 1, kSession, nullptr, kNoKeys},
          {"auth", -2, kSession, nullptr, kNoKeys},
          {"hello", -1, kSession, nullptr, kNoKeys},
          {"client", -2, kSession, nullptr, kNoKeys},
          {"reset", 1, kSession, nullptr, kNoKeys},
          {"quit", -1, kSession, nullptr, kNoKeys},
          {"subscribe", -2, kSubscription, nullptr, kNoKeys},
          {"psubscribe", -2, kSubscription, nullptr, kNoKeys},
          {"ssubscribe", -2, kSubscription, nullptr, kNoKeys},
          {"unsubscribe", -1, kSubscription, nullptr, kNoKeys},
          {"punsubscribe", -1, kSubscription, nullptr, kNoKeys},
          {"sunsubscribe", -1, kSubscription, nullptr, kNoKeys},
          {"wait", 3, kReads, WaitForReplicas, kNoKeys},
          {"waitaof", 4, kReads, WaitForSync, kNoKeys},
          {"role", 1, kReads, DescribeRole, kNoKeys},
          {"readonly", 1, kReads, AcceptRouting, kNoKeys},
          {"readwrite", 1, kReads, AcceptRouting, kNoKeys},
          {"asking", 1, kReads, AcceptRouting, kNoKeys},
          {"slowlog", -2, kServer, nullptr, kNoKeys},
          {"eval", -3, kScript | kWrites, nullptr, kScriptKeys},
          {"evalsha", -3, kScript | kWrites, nullptr, kScriptKeys},
          {"eval_ro", -3, kScript, nullptr, kScriptKeys},
          {"evalsha_ro", -3, kScript, nullptr, kScriptKeys},
          {"fcall", -3, kScript | kWrites, nullptr, kScriptKeys},
          {"fcall_ro", -3, kScript, nullptr, kScriptKeys},
          {"function", -2, kServer, nullptr, kNoKeys},
          {"script", -2, kServer, nullptr, kNoKeys},
          {"scan", -2, kServer, nullptr, kNoKeys},
          {"keys", 2, kServer, nullptr, kNoKeys},
          {"randomkey", 1, kServer, nullptr, kNoKeys},
          {"dbsize", 1, kServer, nullptr, kNoKeys},
          {"flushdb", -1, kServer | kWrites, nullptr, kNoKeys},
          {"flushall", -1, kServer | kWrites, nullptr, kNoKeys},
          {"info", -1, kServer, nullptr, kNoKeys},
          {"config", -2, kServer, nullptr, kNoKeys},
          {"command", -1, kServer, nullptr, kNoKeys},
          {"ringleader.snapshot", 3, kServer, nullptr, kNoKeys},
          {"cluster", -2, kServer, nullptr, kNoKeys}};
}

absl::Status UnknownCommand(const Arguments& arguments) {
  std::string quoted;
  for (size_t at = 1; at < arguments.size() && quoted.size() < kQuotedBytesMax; ++at)
    absl::StrAppend(&quoted, "'", arguments[at].substr(0, kQuotedBytesMax - quoted.size()), "' ");
  return Refusal(absl::StrCat("unknown command '", arguments[0].substr(0, kQuotedBytesMax),
                              "', with args beginning with: ", quoted));
}

// A malformed count of keys names none. The command reports it.
template <typename Visit>
void ForEachKey(const KeyPositions& keys, const Arguments& arguments, Visit visit) {
  const auto size = static_cast<int64_t>(arguments.size());
  const int64_t last = keys.last < 0 ? size + keys.last : std::min<int64_t>(keys.last, size - 1);
  for (int64_t at = 1; keys.follow_streams && at < size; ++at) {
    if (IsWord(arguments[at], "streams")) {
      for (int64_t number = 1; number <= (size - at - 1) / 2; ++number) visit(at + number);
      return;
    }
    at += IsWord(arguments[at], "group") ? 2 : IsWord(arguments[at], "noack") ? 0 : 1;
  }
  for (int64_t at = keys.first; at != 0 && at <= last; at += keys.step) visit(at);
  if (keys.count_at == 0) return;
  const int64_t count = ParseInteger(arguments[keys.count_at]).value_or(0);
  if (count >= size - keys.count_at) return;
  for (int64_t number = 1; number <= count; ++number) visit(keys.count_at + number);
}

}  // namespace

std::vector<size_t> Request::KeyArguments() const {
  std::vector<size_t> positions;
  ForEachKey(command->keys, arguments, [&positions](size_t at) { positions.push_back(at); });
  return positions;
}

bool Request::IsBlind() const {
  if (!command->Has(kBlind)) return false;
  if (command->name != "set") return true;
  return std::none_of(arguments.begin() + 3, arguments.end(), [](const std::string& option) {
    return IsWord(option, "nx") || IsWord(option, "xx") || IsWord(option, "get") ||
           IsWord(option, "keepttl");
  });
}

const std::vector<Command>& AllCommands() {
  static const auto* const kCommands = [] {
    auto* const commands = new std::vector<Command>;
    const std::pair<std::vector<Command> (*)(), absl::string_view> families[] = {
        {GeneralCommands, ""},
        {StringCommands, "@string"},
        {KeyCommands, "@keyspace"},
        {SortCommands, ""},
        {HashCommands, "@hash"},
        {HashExpiryCommands, "@hash"},
        {ListCommands, "@list"},
        {SetCommands, "@set"},
        {SortedSetCommands, "@sortedset"},
        {SortedSetRangeCommands, "@sortedset"},
        {SortedSetAlgebraCommands, "@sortedset"},
        {BitmapCommands, "@bitmap"},
        {HyperLogLogCommands, "@hyperloglog"},
        {GeoCommands, "@geo"},
        {StreamCommands, "@stream"},
        {StreamGroupCommands, "@stream"},
        {StreamReadCommands, "@stream"},
        {MessageCommands, ""},
        {DumpCommands, "@keyspace"}};
    for (const auto& [list, family] : families) {
      for (const Command& command : list()) commands->emplace_back(command).family = family;
    }
    return commands;
  }();
  return *kCommands;
}

const Command* FindCommand(absl::string_view name) {
  static const auto* const kByName = [] {
    auto* const by_name = new absl::flat_hash_map<absl::string_view, const Command*>;
    for (const Command& command : AllCommands()) by_name->emplace(command.name, &command);
    return by_name;
  }();
  const auto found = kByName->find(absl::AsciiStrToLower(name.substr(0, kQuotedBytesMax)));
  return found == kByName->end() ? nullptr : found->second;
}

absl::StatusOr<const Command*> ResolveCommand(const Arguments& arguments) {
  const Command* const command = FindCommand(arguments[0]);
  if (command == nullptr) return UnknownCommand(arguments);
  const auto size = static_cast<int64_t>(arguments.size());
  if (command->arity > 0 ? size != command->arity : size < -command->arity)
    return WrongArity(command->name);
  bool fits = true;
  ForEachKey(command->keys, arguments,
             [&](size_t at) { fits &= arguments[at].size() <= kKeyBytesMax; });
  if (!fits) return Refusal(absl::StrCat("a key may have at most ", kKeyBytesMax, " bytes"));
  return command;
}

absl::Status AuthorizeKeys(const Request& request, int database, const Guard& guard) {
  if (!guard) return absl::OkStatus();
  const bool reads = !request.IsBlind();
  for (const size_t at : request.KeyArguments()) {
    const std::string* const key = &request.arguments[at];
    if (request.command->Has(kWrites)) RETURN_IF_ERROR(guard(Action::kWrite, database, key));
    if (reads) RETURN_IF_ERROR(guard(Action::kRead, database, key));
  }
  return absl::OkStatus();
}

absl::Status UnknownSubcommand(const Arguments& arguments) {
  return Refusal("unknown subcommand or wrong number of arguments for '" +
                 arguments[1].substr(0, kQuotedBytesMax) +
                 "'. docs/redis.md lists the supported ones.");
}

bool RunCommand(const Command& command, Call call) {
  Keyspace& keyspace = call.keyspace;
  Random random(keyspace.BeginCommand(command.Has(kWrites), call.random));
  Call seeded{
      call.arguments,        keyspace,          call.reply,     call.database, random, call.guard,
      !command.Has(kWrites), call.is_in_script, call.has_waited};
  const absl::Status status = command.run(seeded);
  if (keyspace.has_missing()) {
    call.reply.Reset();
    keyspace.UndoCommand();
    return false;
  }
  if (status.ok() && command.Has(kMayGrow)) keyspace.Charge(BytesOf(call.arguments));
  keyspace.EndCommand();
  if (!keyspace.changed_keys().empty()) NotifyOfChanges(command.name, call);
  if (status.ok()) return true;
  call.reply.Reset();
  call.reply.Error(status.message());
  return true;
}

}  // namespace ringleader::redis
