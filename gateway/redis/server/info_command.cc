// INFO and SLOWLOG. A figure that this server does not have is left out.
#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "common/env/file_system.h"
#include "gateway/redis/background/census.h"
#include "gateway/redis/background/settings.h"
#include "gateway/redis/background/size_meter.h"
#include "gateway/redis/messaging/message_hub.h"
#include "gateway/redis/messaging/waiters.h"
#include "gateway/redis/scripts/script_name.h"
#include "gateway/redis/server/server_commands.h"
#include "gateway/workers/worker.h"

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

// Returns lines for figures that are always 0 here, such as those of forks.
std::string ZeroLines(std::initializer_list<const char*> names) {
  std::string text;
  for (const char* const name : names) text += InfoLine(name, 0);
  return text;
}

// Returns 40 hexadecimal digits that change when the gateway restarts.
std::string RunIdOf(const Server& server) {
  return ScriptName(absl::StrCat(server.engine.store.shared().origin));
}

// Redisson takes a server without `os` for Windows, and then misreads what `struct.pack` wrote.
std::string ProcessLines(int port) {
  utsname system = {};
  uname(&system);
  return absl::StrCat(
      InfoLine("os", absl::StrCat(system.sysname, " ", system.release, " ", system.machine)),
      InfoLine("multiplexing_api", "epoll"),
      InfoLine("gcc_version",
               absl::StrCat(__GNUC__, ".", __GNUC_MINOR__, ".", __GNUC_PATCHLEVEL__)),
      InfoLine("process_id", getpid()), InfoLine("tcp_port", port));
}

// A gateway without a port is simulated, and its replies must not depend on the real process.
std::string ServerSection(const ServerCall& call) {
  const Server& server = call.server;
  const int64_t uptime_s =
      WaiterElapsed(server.started, server.engine.clock.Now()) / std::chrono::seconds(1);
  return absl::StrCat(
      InfoLine("redis_version", kRedisVersion), InfoLine("server_name", "ringleader"),
      InfoLine("redis_mode", server.mode()), server.port == 0 ? "" : ProcessLines(server.port),
      InfoLine("arch_bits", 8 * sizeof(size_t)), InfoLine("run_id", RunIdOf(server)),
      InfoLine("server_time_usec", server.engine.clock.WallMicros()),
      InfoLine("uptime_in_seconds", uptime_s), InfoLine("uptime_in_days", uptime_s / 86400),
      InfoLine("config_file", ""),
      InfoLine("ringleader_cluster_id", server.engine.databases.worker().formation()));
}

std::string ClientsSection(const Server& server) {
  const ServerCounters& counters = server.counters;
  return absl::StrCat(InfoLine("connected_clients", counters.connections.load()),
                      InfoLine("cluster_connections", 0),
                      InfoLine("maxclients", server.connections_max()),
                      InfoLine("blocked_clients", server.waiters.count()),
                      InfoLine("tracking_clients", counters.tracking_clients.load()),
                      InfoLine("pubsub_clients", counters.subscribed_clients.load()),
                      InfoLine("watching_clients", counters.watching_clients.load()));
}

// The second number of that file is the resident pages.
std::string ResidentLines() {
  const auto file = PosixFileSystem().OpenForRead("/proc/self/statm");
  std::string text(128, ' ');
  if (!file.ok() || !(*file)->Read(0, absl::MakeSpan(text)).ok()) return "";
  const std::vector<absl::string_view> numbers = absl::StrSplit(text, ' ');
  uint64_t pages = 0;
  if (numbers.size() < 2 || !absl::SimpleAtoi(numbers[1], &pages)) return "";
  return SizeLines("used_memory_rss", pages * sysconf(_SC_PAGESIZE));
}

std::string MemorySection(const ServerCall& call, std::optional<uint64_t> bytes) {
  const DatabaseState& database = SelectedDatabase(call);
  std::string text;
  if (bytes.has_value() && call.client.login.Allows(Action::kRead, call.client.database, nullptr))
    text = SizeLines("used_memory", *bytes) + InfoLine("used_memory_dataset", *bytes);
  if (call.server.port != 0) {
    text += ResidentLines();
    text += SizeLines("total_system_memory", sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE));
  }
  return absl::StrCat(
      text, SizeLines("maxmemory", database.limit()),
      InfoLine("maxmemory_policy", PolicyName(database)),
      ZeroLines({"mem_replication_backlog", "mem_total_replication_buffers", "mem_clients_slaves",
                 "mem_cluster_links", "mem_aof_buffer", "active_defrag_running"}));
}

// Every write is in a synced log, as CONFIG GET appendonly says, and no snapshot is ever taken.
std::string PersistenceSection() {
  return ZeroLines({"loading", "async_loading", "rdb_bgsave_in_progress", "rdb_saves"}) +
         InfoLine("aof_enabled", 1) +
         ZeroLines({"aof_rewrite_in_progress", "aof_rewrite_scheduled", "aof_rewrites",
                    "module_fork_in_progress"});
}

// No Redis server replicates this one.
std::string ReplicationSection(const Server& server) {
  return absl::StrCat(InfoLine("role", "master"), InfoLine("connected_slaves", 0),
                      InfoLine("master_failover_state", "no-failover"),
                      InfoLine("master_replid", RunIdOf(server)),
                      InfoLine("master_replid2", std::string(40, '0')),
                      InfoLine("master_repl_offset", 0), InfoLine("second_repl_offset", -1),
                      ZeroLines({"repl_backlog_active", "repl_backlog_size",
                                 "repl_backlog_first_byte_offset", "repl_backlog_histlen"}));
}

std::string ProcessorSection(const ServerCall& call) {
  std::string text;
  for (const int whose : {RUSAGE_SELF, RUSAGE_CHILDREN}) {
    rusage usage = {};
    if (call.server.port == 0 || getrusage(whose, &usage) != 0) continue;
    const char* const suffix = whose == RUSAGE_SELF ? "" : "_children";
    absl::StrAppendFormat(&text, "used_cpu_sys%s:%d.%06d\r\nused_cpu_user%s:%d.%06d\r\n", suffix,
                          usage.ru_stime.tv_sec, usage.ru_stime.tv_usec, suffix,
                          usage.ru_utime.tv_sec, usage.ru_utime.tv_usec);
  }
  return text;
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
  for (const CommandCounts& counts : counters.commands) calls += counts.calls.since_reset();
  return absl::StrCat(
      InfoLine("total_connections_received",
               counters.accepted_connections - counters.reset_connections),
      InfoLine("total_commands_processed", calls),
      InfoLine("instantaneous_ops_per_sec", counters.commands_per_second.load()),
      InfoLine("total_net_input_bytes", counters.received_bytes.since_reset()),
      InfoLine("total_net_output_bytes", counters.sent_bytes.since_reset()),
      InfoLine("rejected_connections", counters.rejected_connections.since_reset()),
      InfoLine("expired_keys", since(counters.reset_expired, ExpiredKeys(shared))),
      InfoLine("evicted_keys", since(counters.reset_evicted, shared.evicted_keys)),
      InfoLine("evicted_clients", counters.evicted_connections.since_reset()),
      InfoLine("keyspace_hits", counters.engine.hits.value() - counters.reset_hits),
      InfoLine("keyspace_misses", counters.engine.misses.value() - counters.reset_misses),
      InfoLine("pubsub_channels", server.hub.channels(ChannelKind::kPlain)),
      InfoLine("pubsub_patterns", server.hub.channels(ChannelKind::kPattern)),
      InfoLine("pubsubshard_channels", server.hub.channels(ChannelKind::kSharded)),
      InfoLine("tracking_total_items", counters.tracked_keys.load()),
      InfoLine("total_error_replies", counters.errors.total()),
      ZeroLines({"tracking_total_prefixes", "total_net_repl_input_bytes",
                 "total_net_repl_output_bytes", "sync_full", "sync_partial_ok", "sync_partial_err",
                 "latest_fork_usec", "total_forks", "migrate_cached_sockets"}));
}

std::string CommandSection(const ServerCounters& counters) {
  std::string text;
  for (size_t i = 0; i < AllCommands().size(); ++i) {
    const CommandCounts& counts = counters.commands[i];
    const uint64_t calls = counts.calls.since_reset();
    if (calls + counts.rejected == 0) continue;
    const uint64_t time_us = counts.nanoseconds.since_reset() / 1000;
    absl::StrAppendFormat(
        &text,
        "cmdstat_%s:calls=%d,usec=%d,usec_per_call=%.2f,rejected_calls=%d,failed_calls=%d\r\n",
        AllCommands()[i].name, calls, time_us,
        calls == 0 ? 0 : static_cast<double>(time_us) / static_cast<double>(calls),
        counts.rejected.load(), counts.failed.load());
  }
  return text;
}

std::string ErrorSection(const ServerCounters& counters) {
  std::string text;
  for (const auto& [code, count] : counters.errors.by_code())
    absl::StrAppend(&text, "errorstat_", code, ":count=", count, "\r\n");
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
  const std::pair<const char*, std::string> sections[] = {
      {"Server", ServerSection(call)},
      {"Clients", ClientsSection(server)},
      {"Memory", MemorySection(call, bytes)},
      {"Persistence", PersistenceSection()},
      {"Stats", StatsSection(server)},
      {"Replication", ReplicationSection(server)},
      {"CPU", ProcessorSection(call)},
      {"Modules", ""},
      {"Commandstats", CommandSection(server.counters)},
      {"Errorstats", ErrorSection(server.counters)},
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
      CountDatabase(call->server.engine, call->client.database,
                    [call](const absl::StatusOr<Usage>& usage) {
                      if (!usage.ok()) return call->Finish(usage.status());
                      FinishInfo(*call, std::nullopt, usage->bytes);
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

void SampleCommandRate(Engine& engine, ServerCounters& counters) {
  engine.executor.PostAfter(
      std::chrono::seconds(1),
      [&engine, &counters, before = counters.CommandsExecuted(), began = engine.clock.Now()] {
        const int64_t elapsed_ms =
            WaiterElapsed(began, engine.clock.Now()) / std::chrono::milliseconds(1);
        counters.commands_per_second =
            (counters.CommandsExecuted() - before) * 1000 / std::max<int64_t>(1, elapsed_ms);
        SampleCommandRate(engine, counters);
      });
}

absl::Status ResetStatistics(const ServerCallPtr& call) {
  for (int database = 0; database < kDatabases; ++database)
    RETURN_IF_ERROR(Check(call->client.login.guard(), Action::kConfigure, database, nullptr));
  ServerCounters& counters = call->server.counters;
  for (CommandCounts& counts : counters.commands) {
    counts.calls.Reset();
    counts.nanoseconds.Reset();
    counts.rejected = counts.failed = 0;
  }
  for (ResettableCount* const count :
       {&counters.received_bytes, &counters.sent_bytes, &counters.rejected_connections,
        &counters.evicted_connections})
    count->Reset();
  counters.errors.Reset();
  counters.reset_connections = counters.accepted_connections.load();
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
