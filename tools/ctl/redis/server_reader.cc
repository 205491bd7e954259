#include "ctl/redis/server_reader.h"

#include <utility>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "common/env/clock.h"
#include "ctl/redis/large_values.h"
#include "redis/dump/rdb_values.h"
#include "ringleader/error.h"

namespace ringleader::ctl {
namespace {

struct ServerReader {
  absl::Status ReadLibraries() const {
    const absl::StatusOr<RedisReply> list = link.Call({"FUNCTION", "LIST", "WITHCODE"});
    if (absl::StrContains(list.status().message(), "unknown command"))
      return absl::OkStatus();  // before Redis 7
    if (absl::IsInvalidArgument(list.status())) {
      report.LeftOut({.kind = redis::RdbEntry::Kind::kLibrary, .data = "*"},
                     list.status().message());
      return absl::OkStatus();
    }
    RETURN_IF_ERROR(list.status());
    for (const RedisReply& library : list->elements)
      RETURN_IF_ERROR(visit(
          {.kind = redis::RdbEntry::Kind::kLibrary, .data = library.Named("library_code").text}));
    return absl::OkStatus();
  }

  absl::Status ReadWithoutDump(redis::RdbEntry entry) const {
    const absl::StatusOr<redis::Value> value = ReadInPieces(link, entry.key);
    if (absl::IsUnavailable(value.status())) return value.status();
    if (!value.ok()) report.LeftOut(entry, value.status().message());
    if (!value.ok() || value->is_empty_collection()) return absl::OkStatus();
    entry.data = redis::EncodeDump(value->data);
    return visit(std::move(entry));
  }

  absl::Status ReadKeys(uint64_t database, const std::vector<std::string>& keys) const {
    constexpr int64_t kNoKey = -2;
    std::vector<redis::Arguments> commands;
    for (const std::string& key : keys)
      commands.insert(commands.end(),
                      {{"DUMP", key}, {has_expiry_times ? "PEXPIRETIME" : "PTTL", key}});
    const int64_t base_ms = has_expiry_times ? 0 : SystemClock().WallMicros() / 1000;
    RETURN_IF_ERROR(link.Send(commands));
    std::vector<redis::RdbEntry> undumped;
    for (const std::string& key : keys) {
      ASSIGN_OR_RETURN(const RedisReply dump, link.Receive());
      ASSIGN_OR_RETURN(const RedisReply time, link.Receive());
      if (dump.is_null || time.number() == kNoKey) continue;
      redis::RdbEntry entry{.database = database,
                            .key = key,
                            .expires_ms = time.number() < 0 ? 0 : base_ms + time.number()};
      entry.data = std::string(redis::OpenPayload(dump.text).value_or(""));
      if (time.is_error) {
        report.LeftOut(entry, time.text);
      } else if (entry.data.empty()) {
        undumped.push_back(std::move(entry));  // DUMP is refused, or has a newer version
      } else {
        RETURN_IF_ERROR(visit(std::move(entry)));
      }
    }
    for (redis::RdbEntry& entry : undumped) RETURN_IF_ERROR(ReadWithoutDump(std::move(entry)));
    return absl::OkStatus();
  }

  absl::Status ReadDatabase(uint64_t database) const {
    absl::flat_hash_set<std::string> seen;
    std::string cursor = "0";
    do {
      ASSIGN_OR_RETURN(const RedisReply page, link.Call({"SCAN", cursor, "COUNT", "200"}));
      cursor = page.At(0).text;
      std::vector<std::string> keys;
      for (const RedisReply& key : page.At(1).elements) {
        if (!may_repeat_keys || seen.insert(key.text).second) keys.push_back(key.text);
      }
      RETURN_IF_ERROR(ReadKeys(database, keys));
    } while (cursor != "0");
    return absl::OkStatus();
  }

  RedisLink& link;
  RedisReport& report;
  absl::FunctionRef<absl::Status(redis::RdbEntry)> visit;
  bool has_expiry_times = false;
  bool may_repeat_keys = false;  // Redis's SCAN does when its table shrinks
};

// Services with one database refuse SELECT in their own words, and so does a missing permission.
absl::Status CheckNoKeysAfter(uint64_t database, RedisLink& link, const absl::Status& refusal) {
  const absl::StatusOr<RedisReply> info = link.Call({"INFO", "keyspace"});
  bool may_have_keys = !info.ok();
  for (absl::string_view line : absl::StrSplit(info.ok() ? info->text : "", '\n')) {
    uint64_t listed = 0;
    may_have_keys |= absl::ConsumePrefix(&line, "db") && !absl::StrContains(line, ":keys=0,") &&
                     absl::SimpleAtoi(line.substr(0, line.find(':')), &listed) && listed > database;
  }
  if (!may_have_keys) return absl::OkStatus();
  return MakeError(
      ErrorKind::kValidation,
      absl::StrCat("the databases after ", database,
                   " may have keys and were not read. Allow SELECT and INFO: ", refusal.message()));
}

// A node of a Redis Cluster has all keys only if it is the primary of every slot.
absl::Status CheckHasAllSlots(RedisLink& link) {
  ASSIGN_OR_RETURN(const RedisReply nodes, link.Call({"CLUSTER", "NODES"}));
  for (const absl::string_view line : absl::StrSplit(nodes.text, '\n')) {
    const std::vector<absl::string_view> words = absl::StrSplit(line, ' ', absl::SkipWhitespace());
    if (words.size() != 9 || absl::StripAsciiWhitespace(words.back()) != "0-16383") continue;
    if (absl::StrContains(words[2], "myself")) return absl::OkStatus();
    return MakeError(ErrorKind::kValidation,
                     absl::StrCat("the source is not the primary of its Redis Cluster; copy from ",
                                  words[1].substr(0, words[1].find('@'))));
  }
  return MakeError(ErrorKind::kValidation,
                   "the source is one node of a Redis Cluster in which no shard has all slots; "
                   "import the RDB file of each primary instead");
}

}  // namespace

absl::Status ReadRedisLibraries(RedisLink& link, RedisReport& report,
                                absl::FunctionRef<absl::Status(redis::RdbEntry)> visit) {
  return ServerReader{link, report, visit}.ReadLibraries();
}

absl::StatusOr<WriteCount> CountWrites(RedisLink& link) {
  ASSIGN_OR_RETURN(const std::vector<RedisReply> info,
                   link.CallAll({redis::Arguments{"INFO", "persistence"}}));
  return WriteCount{InfoValue(info[0].text, "rdb_changes_since_last_save"),
                    InfoValue(info[0].text, "rdb_last_save_time")};
}

absl::Status ReadRedisServer(RedisLink& link, RedisReport& report,
                             absl::FunctionRef<absl::Status(redis::RdbEntry)> visit) {
  ASSIGN_OR_RETURN(const std::vector<RedisReply> facts,
                   link.CallAll({{"INFO", "server"}, {"PEXPIRETIME", "-"}}));
  if (absl::StrContains(facts[0].text, "_mode:cluster") &&
      !absl::StrContains(facts[0].text, "server_name:ringleader")) {
    RETURN_IF_ERROR(CheckHasAllSlots(link));
  }
  const ServerReader reader{link, report, visit, !facts[1].is_error,
                            !absl::StrContains(facts[0].text, "server_name:ringleader")};
  RETURN_IF_ERROR(reader.ReadLibraries());
  for (uint64_t database = 0;; ++database) {
    RETURN_IF_ERROR(reader.ReadDatabase(database));
    const absl::Status selected = link.Call({"SELECT", absl::StrCat(database + 1)}).status();
    if (absl::StrContains(selected.message(), "out of range")) return absl::OkStatus();
    if (absl::IsInvalidArgument(selected)) return CheckNoKeysAfter(database, link, selected);
    RETURN_IF_ERROR(selected);
  }
}

}  // namespace ringleader::ctl
