#include "gateway/redis/server/server_commands.h"

#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "gateway/redis/protocol/glob.h"
#include "gateway/redis/protocol/numbers.h"

namespace ringleader::redis {
namespace {

std::string InfoText(const Server& server, const Arguments& arguments) {
  const ServerCounters& counters = server.counters;
  const Duration uptime = WaiterElapsed(server.started, server.engine.clock.Now());
  const std::pair<const char*, std::string> sections[] = {
      {"Server", absl::StrCat("redis_version:", kRedisVersion,
                              "\r\nserver_name:ringleader\r\nredis_mode:standalone\r\n"
                              "uptime_in_seconds:",
                              uptime / std::chrono::seconds(1))},
      {"Clients", absl::StrCat("connected_clients:", counters.connections.load(),
                               "\r\nmaxclients:", kConnectionsMax)},
      {"Persistence", "loading:0"},
      {"Stats", absl::StrCat("total_commands_processed:", counters.CommandsExecuted(),
                             "\r\nkeyspace_hits:", counters.engine.hits.value(),
                             "\r\nkeyspace_misses:", counters.engine.misses.value())},
      {"Replication", "role:master\r\nconnected_slaves:0"},
      {"Cluster", "cluster_enabled:0"}};
  std::string text;
  for (const auto& [name, fields] : sections) {
    bool is_wanted = arguments.size() == 1;
    for (size_t at = 1; at < arguments.size(); ++at) {
      for (const char* const word : {name, "all", "default", "everything"})
        is_wanted |= IsWord(arguments[at], word);
    }
    if (is_wanted)
      absl::StrAppend(&text, text.empty() ? "" : "\r\n", "# ", name, "\r\n", fields, "\r\n");
  }
  return text;
}

absl::StatusOr<uint64_t> MemorySizeOf(const std::string& argument) {
  const std::string lower = absl::AsciiStrToLower(argument);
  absl::string_view digits = lower;
  const int64_t base = absl::ConsumeSuffix(&digits, "b") ? 1024 : 1000;
  const int64_t unit = absl::ConsumeSuffix(&digits, "k")   ? base
                       : absl::ConsumeSuffix(&digits, "m") ? base * base
                       : absl::ConsumeSuffix(&digits, "g") ? base * base * base
                                                           : 1;
  const int64_t count = ParseInteger(digits).value_or(-1);
  if (count < 0 || count > INT64_MAX / unit)
    return Refusal("CONFIG SET failed: maxmemory must be a size such as 512mb");
  return static_cast<uint64_t>(count * unit);
}

void WriteSettings(ServerCall& call, uint64_t bytes_max) {
  std::map<std::string, std::string> settings = {
      {"appendfsync", "always"},
      {"appendonly", "yes"},
      {"databases", absl::StrCat(kDatabases)},
      {"maxclients", absl::StrCat(kConnectionsMax)},
      {"maxmemory", absl::StrCat(bytes_max)},
      {"maxmemory-policy", bytes_max == 0 ? "noeviction" : "volatile-lru"},
      {"save", ""}};
  std::erase_if(settings, [&call](const auto& setting) {
    return std::none_of(call.arguments.begin() + 2, call.arguments.end(),
                        [&setting](const std::string& pattern) {
                          return MatchesGlob(absl::AsciiStrToLower(pattern), setting.first);
                        });
  });
  call.reply.Map(settings.size());
  for (const auto& [name, value] : settings) {
    call.reply.Bulk(name);
    call.reply.Bulk(value);
  }
}

void DescribeCommand(const Command* command, ReplyWriter& reply) {
  if (command == nullptr) return reply.Null();
  std::vector<const char*> flags;
  if (command->Has(kWrites)) flags.push_back("write");
  if (!command->Has(kWrites) && command->keys.first != 0) flags.push_back("readonly");
  if (command->Has(kMayGrow)) flags.push_back("denyoom");
  if (command->keys.count_at != 0) flags.push_back("movablekeys");
  reply.Array(10);
  reply.Bulk(command->name);
  reply.Integer(command->arity);
  reply.Set(flags.size());
  for (const char* const flag : flags) reply.Simple(flag);
  reply.Integer(command->keys.first);
  reply.Integer(command->keys.last);
  reply.Integer(command->keys.first == 0 ? 0 : command->keys.step);
  // Categories, tips, key specifications and subcommands are not described.
  for (int list = 0; list < 4; ++list) reply.Array(0);
}

absl::Status RefuseCluster(const ServerCallPtr&) {
  return Refusal("This instance has cluster support disabled");
}

// The section Memory needs the metadata leader, so only a request that names it gets it. Clients
// send a plain INFO whenever they connect.
absl::Status RunInfo(const ServerCallPtr& call) {
  if (call->arguments.size() != 2 || !IsWord(call->arguments[1], "memory")) {
    call->reply.Verbatim(InfoText(call->server, call->arguments));
    call->Finish();
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(call->Authorize(Action::kRead));
  call->server.engine.databases.Measure(
      call->client.database, [call](const absl::StatusOr<Databases::Size>& size) {
        if (!size.ok()) return call->Finish(size.status());
        call->reply.Verbatim(absl::StrCat("# Memory\r\nused_memory:", size->bytes,
                                          "\r\nmaxmemory:", size->bytes_max, "\r\n"));
        call->Finish();
      });
  return absl::OkStatus();
}

absl::Status RunConfig(const ServerCallPtr& call) {
  const Arguments& arguments = call->arguments;
  Databases& databases = call->server.engine.databases;
  if (IsWord(arguments[1], "get") && arguments.size() >= 3) {
    for (const std::string& pattern : arguments) RETURN_IF_ERROR(CheckPattern(pattern));
    databases.Measure(call->client.database, [call](const absl::StatusOr<Databases::Size>& size) {
      if (size.ok()) WriteSettings(*call, size->bytes_max);
      call->Finish(size.status());
    });
    return absl::OkStatus();
  }
  if (!IsWord(arguments[1], "set") || arguments.size() != 4) return UnknownSubcommand(arguments);
  if (!IsWord(arguments[2], "maxmemory")) {
    return Refusal(absl::StrCat("Unknown option or number of arguments for CONFIG SET - '",
                                arguments[2], "'"));
  }
  RETURN_IF_ERROR(call->Authorize(Action::kConfigure));
  ASSIGN_OR_RETURN(const uint64_t bytes_max, MemorySizeOf(arguments[3]));
  RETURN_IF_ERROR(call->client.login.CheckMayChange());
  databases.SetLimit(
      call->client.database, bytes_max, [call, bytes_max](const absl::Status& status) {
        call->client.login.RecordChange("ringleader:RedisConfigSet", call->client.database,
                                        absl::StrCat("maxmemory ", bytes_max), status,
                                        call->server.engine.executor,
                                        [call, status] { call->FinishWithOk(status); });
      });
  return absl::OkStatus();
}

absl::Status RunCommandQuery(const ServerCallPtr& call) {
  const Arguments& arguments = call->arguments;
  if (arguments.size() == 1 || (arguments.size() == 2 && IsWord(arguments[1], "info"))) {
    call->reply.Array(AllCommands().size());
    for (const Command& command : AllCommands()) DescribeCommand(&command, call->reply);
  } else if (IsWord(arguments[1], "count") && arguments.size() == 2) {
    call->reply.Count(AllCommands().size());
  } else if (IsWord(arguments[1], "info") && arguments.size() <= kTransactionKeysMax) {
    call->reply.Array(arguments.size() - 2);
    for (size_t at = 2; at < arguments.size(); ++at)
      DescribeCommand(FindCommand(arguments[at]), call->reply);
  } else {
    return UnknownSubcommand(arguments);
  }
  call->Finish();
  return absl::OkStatus();
}

}  // namespace

void RunServerCommand(const Command& command, const ServerCallPtr& call) {
  const std::map<absl::string_view, absl::Status (*)(const ServerCallPtr&)> commands = {
      {"info", RunInfo},           {"config", RunConfig}, {"command", RunCommandQuery},
      {"cluster", RefuseCluster},  {"scan", RunScan},     {"keys", RunKeys},
      {"randomkey", RunRandomKey}, {"flushdb", RunFlush}, {"flushall", RunFlush},
      {"dbsize", RunDatabaseSize}, {"script", RunScript}};
  if (const absl::Status status = commands.at(command.name)(call); !status.ok())
    call->Finish(status);
}

}  // namespace ringleader::redis
