// INFO and SLOWLOG. A figure that this server does not have is left out.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "gateway/redis/background/census.h"
#include "gateway/redis/background/settings.h"
#include "gateway/redis/background/size_meter.h"
#include "gateway/redis/messaging/message_hub.h"
#include "gateway/redis/messaging/waiters.h"
#include "gateway/redis/server/server_commands.h"

namespace ringleader::redis {
namespace {

constexpr Duration kShownSizeAgeMax = std::chrono::seconds(2);

const DatabaseState& SelectedDatabase(const ServerCall& call) {
  return call.server.engine.store.shared().databases[call.client.database];
}

std::string InfoLine(absl::string_view name, const absl::AlphaNum& value) {
  return absl::StrCat(name, ":", value.Piece(), "\r\n");
}

std::string SizeLines(const std::string& name, uint64_t bytes) {
  auto scaled = static_cast<double>(bytes);
  const char* unit = "BKMGTPE";
  for (; scaled >= 1024; ++unit) scaled /= 1024;
  return InfoLine(name, bytes) +
         InfoLine(name + "_human", absl::StrFormat("%.*f%c", bytes < 1024 ? 0 : 2, scaled, *unit));
}

std::string MemorySection(const ServerCall& call, std::optional<uint64_t> bytes) {
  const DatabaseState& database = SelectedDatabase(call);
  const bool shows_size =
      bytes.has_value() && call.client.login.Allows(Action::kRead, call.client.database, nullptr);
  return absl::StrCat(shows_size ? SizeLines("used_memory", *bytes) : "",
                      SizeLines("maxmemory", database.limit()),
                      InfoLine("maxmemory_policy", PolicyName(database)));
}

uint64_t CallsSinceReset(const ServerCounters& counters, size_t command) {
  const uint64_t reset = counters.reset_commands[command];
  return counters.commands[command].value() - reset;
}

uint64_t ExpiredKeys(const SharedState& shared) {
  uint64_t keys = 0;
  for (const DatabaseState& database : shared.databases) keys += database.room.expired_keys();
  return keys;
}

std::string StatsSection(const Server& server) {
  const SharedState& shared = server.engine.store.shared();
  const auto since = [](uint64_t reset, uint64_t count) { return count - std::min(count, reset); };
  const ServerCounters& counters = server.counters;
  uint64_t calls = 0;
  for (size_t i = 0; i < AllCommands().size(); ++i) calls += CallsSinceReset(counters, i);
  return absl::StrCat(
      InfoLine("total_connections_received", counters.last_client_id - counters.reset_connections),
      InfoLine("total_commands_processed", calls),
      InfoLine("expired_keys", since(counters.reset_expired, ExpiredKeys(shared))),
      InfoLine("evicted_keys", since(counters.reset_evicted, shared.evicted_keys)),
      InfoLine("keyspace_hits", counters.engine.hits.value() - counters.reset_hits),
      InfoLine("keyspace_misses", counters.engine.misses.value() - counters.reset_misses),
      InfoLine("pubsub_channels", server.hub.channels()),
      InfoLine("pubsub_patterns", server.hub.patterns()));
}

std::string CommandSection(const ServerCounters& counters) {
  std::string text;
  for (size_t i = 0; i < AllCommands().size(); ++i) {
    if (const uint64_t calls = CallsSinceReset(counters, i); calls != 0)
      absl::StrAppend(&text, "cmdstat_", AllCommands()[i].name, ":calls=", calls, "\r\n");
  }
  return text;
}

std::string KeyspaceSection(const ServerCall& call, const Census::Counts& counts) {
  std::string text;
  for (int database = 0; counts.has_value() && database < kDatabases; ++database) {
    const auto& [keys, expiring, time_to_live_ms, bytes] = (*counts)[database];
    if (keys == 0 || !call.client.login.Allows(Action::kRead, database, nullptr)) continue;
    absl::StrAppendFormat(&text, "db%d:keys=%d,expires=%d,avg_ttl=%.0f\r\n", database, keys,
                          expiring,
                          expiring == 0 ? 0 : time_to_live_ms / static_cast<double>(expiring));
  }
  return text;
}

bool WantsSection(const Arguments& arguments, absl::string_view name) {
  const bool is_default = name != "Commandstats";
  if (arguments.size() == 1) return is_default;
  return std::any_of(arguments.begin() + 1, arguments.end(), [&](const std::string& word) {
    return IsWord(word, name) || IsWord(word, "all") || IsWord(word, "everything") ||
           (is_default && IsWord(word, "default"));
  });
}

void FinishInfo(ServerCall& call, const Census::Counts& counts, std::optional<uint64_t> bytes) {
  const Server& server = call.server;
  const int64_t uptime_s =
      WaiterElapsed(server.started, server.engine.clock.Now()) / std::chrono::seconds(1);
  const std::pair<const char*, std::string> sections[] = {
      {"Server",
       absl::StrCat(
           InfoLine("redis_version", server.redis_version()), InfoLine("server_name", "ringleader"),
           InfoLine("redis_mode", server.mode()), InfoLine("arch_bits", 8 * sizeof(size_t)),
           InfoLine("uptime_in_seconds", uptime_s), InfoLine("uptime_in_days", uptime_s / 86400))},
      {"Clients", absl::StrCat(InfoLine("connected_clients", server.counters.connections.load()),
                               InfoLine("maxclients", kConnectionsMax),
                               InfoLine("blocked_clients", server.waiters.count()))},
      {"Memory", MemorySection(call, bytes)},
      {"Persistence", InfoLine("loading", 0)},
      {"Stats", StatsSection(server)},
      {"Replication", InfoLine("role", "master") + InfoLine("connected_slaves", 0)},
      {"Commandstats", CommandSection(server.counters)},
      {"Cluster", InfoLine("cluster_enabled", server.cluster_mode.address.has_value() ? 1 : 0)},
      {"Keyspace", KeyspaceSection(call, counts)}};
  std::string text;
  for (const auto& [name, lines] : sections) {
    // An empty Keyspace would claim that there are no keys.
    if (!counts.has_value() && absl::string_view(name) == "Keyspace") continue;
    if (WantsSection(call.arguments, name))
      absl::StrAppend(&text, text.empty() ? "" : "\r\n", "# ", name, "\r\n", lines);
  }
  call.reply.Verbatim(text);
  call.Finish();
}

}  // namespace

// Only a request for the section Memory alone waits for the metadata leader and for a long count.
absl::Status RunInfo(const ServerCallPtr& call) {
  const Arguments& arguments = call->arguments;
  if (arguments.size() == 2 && IsWord(arguments[1], "memory")) {
    RefreshSettings(call->server.engine, call->client.database, [call](const absl::Status& status) {
      if (!status.ok()) return call->Finish(status);
      CountDatabase(
          call->server.engine, call->client.database, [call](const absl::StatusOr<Usage>& usage) {
            if (!usage.ok()) return call->Finish(usage.status());
            FinishInfo(*call, std::nullopt,
                       usage->is_complete ? usage->bytes : SelectedDatabase(*call).bytes.load());
          });
    });
  } else if (WantsSection(arguments, "Keyspace") || WantsSection(arguments, "Memory") ||
             WantsSection(arguments, "Stats")) {
    call->server.census.Ask([call](const Census::Counts& counts) {
      call->server.engine.executor.Post([call, counts] {
        // The count of another database may be the slow one.
        const auto recent =
            SelectedDatabase(*call).room.Bytes(kShownSizeAgeMax, call->server.engine.clock.Now());
        FinishInfo(*call, counts,
                   counts.has_value() ? (*counts)[call->client.database].bytes : recent);
      });
    });
  } else {
    FinishInfo(*call, std::nullopt, std::nullopt);
  }
  return absl::OkStatus();
}

absl::Status ResetStatistics(const ServerCallPtr& call) {
  for (int database = 0; database < kDatabases; ++database)
    RETURN_IF_ERROR(Check(call->client.login.guard(), Action::kConfigure, database, nullptr));
  ServerCounters& counters = call->server.counters;
  for (size_t i = 0; i < AllCommands().size(); ++i)
    counters.reset_commands[i] = counters.commands[i].value();
  counters.reset_connections = counters.last_client_id.load();
  counters.reset_hits = counters.engine.hits.value();
  counters.reset_misses = counters.engine.misses.value();
  // The keys that have expired since the last count belong to the old statistics.
  call->server.census.Ask([call, &counters](const Census::Counts&) {
    const SharedState& shared = call->server.engine.store.shared();
    counters.reset_evicted = shared.evicted_keys.load();
    counters.reset_expired = ExpiredKeys(shared);
    call->server.engine.executor.Post([call] { call->FinishWithOk(absl::OkStatus()); });
  });
  return absl::OkStatus();
}

absl::Status RunSlowLog(const ServerCallPtr& call) {
  const Arguments& arguments = call->arguments;
  SlowLog& log = call->server.counters.slow_log;
  if (IsWord(arguments[1], "reset") && arguments.size() == 2) {
    for (int database = 0; database < kDatabases; ++database)
      RETURN_IF_ERROR(Check(call->client.login.guard(), Action::kConfigure, database, nullptr));
    log.Clear();
    call->FinishWithOk(absl::OkStatus());
    return absl::OkStatus();
  }
  std::vector<SlowLog::SlowCommand> commands = log.commands();
  std::erase_if(commands, [&call](const SlowLog::SlowCommand& command) {
    return !call->client.login.Allows(Action::kRead, command.database, nullptr);
  });
  ReplyWriter& reply = call->reply;
  if (IsWord(arguments[1], "len") && arguments.size() == 2) {
    reply.Count(commands.size());
  } else if (IsWord(arguments[1], "get") && arguments.size() <= 3) {
    ASSIGN_OR_RETURN(
        const int64_t count,
        arguments.size() == 2
            ? 10
            : IntegerFrom(-1, arguments[2], "count should be greater than or equal to -1"));
    commands.resize(std::min(commands.size(), static_cast<size_t>(count)));
    reply.Array(commands.size());
    for (const SlowLog::SlowCommand& command : commands) {
      reply.Array(6);
      reply.Count(command.id);
      reply.Integer(command.time_s);
      reply.Integer(command.duration_us);
      reply.Array(command.words.size());
      for (const std::string& word : command.words) reply.Bulk(word);
      reply.Bulk(command.address);
      reply.Bulk(command.client_name);
    }
  } else {
    return UnknownSubcommand(arguments);
  }
  call->Finish();
  return absl::OkStatus();
}

}  // namespace ringleader::redis
