// CONFIG GET and CONFIG SET.
#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "gateway/redis/background/settings.h"
#include "gateway/redis/server/server_commands.h"
#include "redis/commands/notifications.h"
#include "redis/protocol/glob.h"
#include "redis/protocol/numbers.h"

namespace ringleader::redis {
namespace {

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

void WriteMatchingSettings(ServerCall& call) {
  const SharedState& shared = call.server.engine.store.shared();
  const DatabaseState& database = shared.databases[call.client.database];
  std::map<std::string, std::string> settings = {
      {"appendfsync", "always"},
      {"appendonly", "yes"},
      {"databases", absl::StrCat(kDatabases)},
      {"maxclients", absl::StrCat(call.server.connections_max())},
      {"maxmemory", absl::StrCat(database.limit())},
      {"maxmemory-policy", std::string(PolicyName(database))},
      {"notify-keyspace-events", LettersOf(shared.events)},
      {"save", ""},
      {"slowlog-log-slower-than",
       absl::StrCat(call.server.counters.slow_log.threshold_us().load())},
      {"slowlog-max-len", absl::StrCat(call.server.counters.slow_log.length())}};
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

struct Configuration {
  SettingChanges shared;
  std::optional<int64_t> slow_us;
  std::optional<int64_t> slow_length;
  std::map<std::string, std::string> audited;
};

absl::Status ReadSetting(const std::string& name, const std::string& value, Configuration& to) {
  SettingChanges& shared = to.shared;
  if (name == "maxmemory") {
    ASSIGN_OR_RETURN(shared.bytes_max, MemorySizeOf(value));
    to.audited[name] = absl::StrCat(*shared.bytes_max);
  } else if (name == "maxmemory-policy") {
    shared.policy = PolicyNamed(value);
    if (!shared.policy.has_value())
      return Refusal(
          "CONFIG SET failed: the policies are noeviction, allkeys-lru, allkeys-lfu, "
          "allkeys-random, volatile-lru, volatile-lfu, volatile-random and volatile-ttl");
    to.audited[name] = value;
  } else if (name == "notify-keyspace-events") {
    shared.events = EventsOf(value);
    if (!shared.events.has_value())
      return Refusal("CONFIG SET failed: the event classes are the letters of 'Ag$lshzxetdKE'");
    to.audited[name] = LettersOf(*shared.events);
  } else if (name == "slowlog-log-slower-than") {
    ASSIGN_OR_RETURN(to.slow_us, IntegerOf(value));
    to.audited[name] = value;
  } else if (name == "slowlog-max-len") {
    to.slow_length = ParseInteger(value).value_or(-1);
    if (to.slow_length < 0 || to.slow_length > SlowLog::kLengthMax)
      return Refusal(absl::StrCat("CONFIG SET failed: slowlog-max-len must be from 0 to ",
                                  SlowLog::kLengthMax));
    to.audited[name] = value;
  } else {
    return Refusal(absl::StrCat("Unknown option or number of arguments for CONFIG SET - '",
                                name.substr(0, 128), "'"));
  }
  return absl::OkStatus();
}

absl::Status SetConfiguration(const ServerCallPtr& call) {
  const Arguments& arguments = call->arguments;
  Configuration changes;
  for (size_t at = 2; at < arguments.size(); at += 2)
    RETURN_IF_ERROR(ReadSetting(absl::AsciiStrToLower(arguments[at]), arguments[at + 1], changes));
  RETURN_IF_ERROR(call->Authorize(Action::kConfigure));
  // These concern every database.
  const bool is_general = changes.shared.events.has_value() || changes.slow_us.has_value() ||
                          changes.slow_length.has_value();
  for (int database = 0; is_general && database < kDatabases; ++database)
    RETURN_IF_ERROR(Check(call->client.login.guard(), Action::kConfigure, database, nullptr));
  RETURN_IF_ERROR(call->client.login.CheckMayChange());
  Server& server = call->server;
  ChangeSettings(server.engine, server.scheduler, call->client.database, changes.shared,
                 [call, changes](const absl::Status& status) {
                   if (status.ok() && changes.slow_us.has_value())
                     call->server.counters.slow_log.threshold_us() = *changes.slow_us;
                   if (status.ok() && changes.slow_length.has_value())
                     call->server.counters.slow_log.SetLength(*changes.slow_length);
                   call->client.login.RecordChange(
                       "ringleader:RedisConfigSet", call->client.database,
                       absl::StrJoin(changes.audited, " ", absl::PairFormatter(" ")), status,
                       call->server.engine.executor,
                       [call, status] { call->FinishWithOk(status); });
                 });
  return absl::OkStatus();
}

}  // namespace

absl::Status RunConfig(const ServerCallPtr& call) {
  const Arguments& arguments = call->arguments;
  if (IsWord(arguments[1], "set") && arguments.size() >= 4 && arguments.size() % 2 == 0)
    return SetConfiguration(call);
  if (IsWord(arguments[1], "resetstat") && arguments.size() == 2) return ResetStatistics(call);
  if (!IsWord(arguments[1], "get") || arguments.size() < 3) return UnknownSubcommand(arguments);
  for (const std::string& pattern : arguments) RETURN_IF_ERROR(CheckPattern(pattern));
  RefreshSettings(call->server.engine, call->client.database, [call](const absl::Status& status) {
    if (status.ok()) WriteMatchingSettings(*call);
    call->Finish(status);
  });
  return absl::OkStatus();
}

}  // namespace ringleader::redis
