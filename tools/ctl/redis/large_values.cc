#include "ctl/redis/large_values.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/env/clock.h"
#include "redis/commands/streams.h"
#include "redis/dump/rdb_values.h"
#include "redis/protocol/numbers.h"
#include "ringleader/error.h"

namespace ringleader::ctl {
namespace {

constexpr size_t kPieceElements = 500;
constexpr size_t kPieceBytes = 1 << 20;
// An interrupted import leaves its unfinished collection for this long.
constexpr const char* kUnfinishedStaySeconds = "3600";

// Asks for fewer elements while their reply is too large.
absl::StatusOr<RedisReply> ReadPiece(RedisLink& link,
                                     absl::FunctionRef<redis::Arguments(size_t count)> command) {
  for (size_t count = kPieceElements;; count /= 4) {
    absl::StatusOr<RedisReply> piece = link.Call(command(count));
    if (!absl::IsInvalidArgument(piece.status()) || count == 1) return piece;
  }
}

absl::StatusOr<redis::Value> ReadListInPieces(RedisLink& link, const std::string& key) {
  redis::List list;
  const auto command = [&](size_t count) {
    return redis::Arguments{"LRANGE", key, absl::StrCat(list.size()),
                            absl::StrCat(list.size() + count - 1)};
  };
  while (true) {
    ASSIGN_OR_RETURN(RedisReply piece, ReadPiece(link, command));
    if (piece.elements.empty()) return redis::Value{std::move(list)};
    for (RedisReply& element : piece.elements)
      list.Push(/*is_left=*/false, std::move(element.text));
  }
}

absl::StatusOr<redis::Value> ScanInPieces(RedisLink& link, const char* scan, const std::string& key,
                                          redis::Value value) {
  std::string cursor = "0";
  const auto command = [&](size_t count) {
    return redis::Arguments{scan, key, cursor, "COUNT", absl::StrCat(count)};
  };
  do {
    ASSIGN_OR_RETURN(const RedisReply piece, ReadPiece(link, command));
    cursor = piece.At(0).text;
    const RedisReply& words = piece.At(1);
    for (size_t at = 0; at < words.elements.size(); ++at) {
      const std::string& name = words.At(at).text;
      if (auto* set = std::get_if<redis::Set>(&value.data)) set->Put(name);
      if (auto* hash = std::get_if<redis::Hash>(&value.data)) hash->Put(name, words.At(++at).text);
      if (auto* sorted = std::get_if<redis::SortedSet>(&value.data))
        sorted->Put(name, std::strtod(words.At(++at).text.c_str(), nullptr));
    }
  } while (cursor != "0");
  return value;
}

// A server on which fields cannot expire refuses HPEXPIRETIME.
absl::StatusOr<redis::Value> ReadHashInPieces(RedisLink& link, const std::string& key) {
  ASSIGN_OR_RETURN(redis::Value value, ScanInPieces(link, "HSCAN", key, {redis::Hash()}));
  auto& hash = std::get<redis::Hash>(value.data);
  std::vector<std::string> gone;  // since the scan
  for (size_t rank = 0; rank < hash.size();) {
    const size_t end = std::min<size_t>(rank + kPieceElements, hash.size());
    redis::Arguments command = {"HPEXPIRETIME", key, "FIELDS", absl::StrCat(end - rank)};
    for (; rank < end; ++rank) command.emplace_back(hash.At(rank).first);
    const absl::StatusOr<RedisReply> times = link.Call(command);
    if (absl::IsInvalidArgument(times.status()) &&
        !absl::StrContains(times.status().message(), "NOPERM"))
      break;
    RETURN_IF_ERROR(times.status());
    constexpr size_t kFirstNameAt = 4;
    constexpr int64_t kNoSuchField = -2;
    for (size_t at = kFirstNameAt; at < command.size(); ++at) {
      const int64_t expires_ms = times->At(at - kFirstNameAt).number();
      if (expires_ms == kNoSuchField) gone.push_back(command[at]);
      if (expires_ms > 0) hash.SetExpiry(command[at], expires_ms);
    }
  }
  for (const std::string& name : gone) hash.Erase(name);
  return value;
}

absl::StatusOr<redis::Value> ReadStringInPieces(RedisLink& link, const std::string& key) {
  ASSIGN_OR_RETURN(const RedisReply length, link.Call({"STRLEN", key}));
  if (std::cmp_less_equal(length.number(), redis::kStringBytesMax)) {
    ASSIGN_OR_RETURN(RedisReply text, link.Call({"GET", key}));
    return text.is_null ? redis::Value{redis::List()} : redis::Value{std::move(text.text)};
  }
  std::string text;
  while (true) {
    ASSIGN_OR_RETURN(const RedisReply piece,
                     link.Call({"GETRANGE", key, absl::StrCat(text.size()),
                                absl::StrCat(text.size() + kPieceBytes - 1)}));
    text += piece.text;
    if (piece.text.size() < kPieceBytes) return redis::Value{std::move(text)};
  }
}

redis::StreamId IdOfReply(const RedisReply& reply) {
  return redis::StreamIdOf(reply.text).value_or(redis::StreamId());
}

absl::Status ReadGroupInPieces(RedisLink& link, const std::string& key, const RedisReply& group,
                               redis::StreamLog& stream) {
  const std::string& name = group.Named("name").text;
  const int64_t now_ms = SystemClock().WallMicros() / 1000;
  stream.PutGroup(
      {name, IdOfReply(group.Named("last-delivered-id")), group.Named("entries-read").number()});
  for (std::string from = "-"; !from.empty();) {
    ASSIGN_OR_RETURN(const RedisReply piece,
                     link.Call({"XPENDING", key, name, from, "+", absl::StrCat(kPieceElements)}));
    from = piece.elements.empty() ? "" : "(" + piece.elements.back().At(0).text;
    for (const RedisReply& each : piece.elements) {
      stream.PutConsumer(name, {each.At(1).text, now_ms});
      stream.PutPending(name, {IdOfReply(each.At(0)), each.At(1).text, now_ms - each.At(2).number(),
                               each.At(3).number()});
    }
  }
  ASSIGN_OR_RETURN(const RedisReply consumers, link.Call({"XINFO", "CONSUMERS", key, name}));
  for (const RedisReply& each : consumers.elements)
    stream.PutConsumer(name, {each.Named("name").text, now_ms - each.Named("idle").number()});
  return absl::OkStatus();
}

absl::StatusOr<redis::Value> ReadStreamInPieces(RedisLink& link, const std::string& key) {
  redis::StreamLog stream;
  ASSIGN_OR_RETURN(const RedisReply groups, link.Call({"XINFO", "GROUPS", key}));
  for (const RedisReply& group : groups.elements)
    RETURN_IF_ERROR(ReadGroupInPieces(link, key, group, stream));
  ASSIGN_OR_RETURN(const RedisReply info, link.Call({"XINFO", "STREAM", key}));
  const redis::StreamId last = IdOfReply(info.Named("last-generated-id"));
  const auto command = [&](size_t count) {
    return redis::Arguments{"XRANGE",    key,     "(" + stream.counters().last.Text(),
                            last.Text(), "COUNT", absl::StrCat(count)};
  };
  while (stream.counters().last < last) {
    ASSIGN_OR_RETURN(const RedisReply piece, ReadPiece(link, command));
    if (piece.elements.empty()) break;
    for (const RedisReply& entry : piece.elements) {
      std::vector<std::string> words;
      for (const RedisReply& word : entry.At(1).elements) words.push_back(word.text);
      stream.Append(IdOfReply(entry.At(0)), words);
    }
  }
  const RedisReply& added = info.Named("entries-added");  // from Redis 7
  stream.SetCounters({last, IdOfReply(info.Named("max-deleted-entry-id")),
                      added.is_null ? stream.size() : static_cast<uint64_t>(added.number())});
  return redis::Value{std::move(stream)};
}

// Runs the commands in one MULTI, and returns their replies.
absl::StatusOr<RedisReply> CallAtomically(RedisLink& link, std::vector<redis::Arguments> commands) {
  commands.insert(commands.begin(), {"MULTI"});
  commands.push_back({"EXEC"});
  ASSIGN_OR_RETURN(std::vector<RedisReply> replies, link.CallAll(commands));
  for (const auto* list : {&replies, &replies.back().elements}) {
    for (const RedisReply& reply : *list) {
      if (reply.is_error) return MakeError(ErrorKind::kValidation, reply.text);
    }
  }
  return std::move(replies.back());
}

// Appends the element of that rank to the last command, or for a stream adds a command.
size_t AddElement(const std::string& key, const redis::Value& value, size_t rank,
                  std::vector<redis::Arguments>& commands) {
  redis::Arguments command;
  if (const auto* list = std::get_if<redis::List>(&value.data)) {
    command = {"RPUSH", key, list->At(rank)};
  } else if (const auto* set = std::get_if<redis::Set>(&value.data)) {
    command = {"SADD", key, std::string(set->At(rank).first)};
  } else if (const auto* hash = std::get_if<redis::Hash>(&value.data)) {
    command = {"HSET", key, std::string(hash->At(rank).first), std::string(hash->At(rank).second)};
  } else if (const auto* sorted = std::get_if<redis::SortedSet>(&value.data)) {
    command = {"ZADD", key, redis::FormatDouble(sorted->At(rank).first), sorted->At(rank).second};
  } else {
    const auto records = std::get<redis::StreamLog>(value.data).Range({rank, rank + 1});
    command = {"XADD", key, records[0].id.Text()};
    for (const absl::string_view word : records[0].words) command.emplace_back(word);
  }
  if (commands.empty() || command[0] == "XADD") commands.push_back({command[0], key});
  commands.back().insert(commands.back().end(), command.begin() + 2, command.end());
  return redis::BytesOf(command);
}

// Runs commands that add to an unfinished key.
absl::Status AddPiece(RedisLink& link, const std::string& key,
                      std::vector<redis::Arguments> commands, bool is_first) {
  commands.insert(commands.begin(), {"EXISTS", key});
  commands.push_back({"EXPIRE", key, kUnfinishedStaySeconds});
  ASSIGN_OR_RETURN(const RedisReply replies, CallAtomically(link, std::move(commands)));
  if (is_first || replies.At(0).number() == 1) return absl::OkStatus();
  return MakeError(ErrorKind::kValidation, "it was evicted or flushed before it was complete");
}

// The last byte goes first. It sets the length, so pieces of zeros can be left out.
absl::Status BuildStringInPieces(RedisLink& link, const std::string& key, const std::string& text) {
  const size_t last = std::max<size_t>(text.size(), 1) - 1;
  RETURN_IF_ERROR(AddPiece(link, key, {{"SETRANGE", key, absl::StrCat(last), text.substr(last)}},
                           /*is_first=*/true));
  for (size_t at = text.find_first_not_of('\0'); at < last;
       at = text.find_first_not_of('\0', at + kPieceBytes)) {
    RETURN_IF_ERROR(AddPiece(link, key,
                             {{"SETRANGE", key, absl::StrCat(at), text.substr(at, kPieceBytes)}},
                             /*is_first=*/false));
  }
  return absl::OkStatus();
}

absl::Status ExpireFieldsInPieces(RedisLink& link, const std::string& key,
                                  const redis::Hash& hash) {
  std::vector<redis::Arguments> commands;
  for (const auto& [name, value] : hash.Fields()) {
    if (const int64_t expires_ms = hash.ExpiryOf(name); expires_ms != 0)
      commands.push_back(
          {"HPEXPIREAT", key, absl::StrCat(expires_ms), "FIELDS", "1", std::string(name)});
    if (commands.size() == kPieceElements)
      RETURN_IF_ERROR(AddPiece(link, key, std::exchange(commands, {}), /*is_first=*/false));
  }
  return commands.empty() ? absl::OkStatus()
                          : AddPiece(link, key, std::move(commands), /*is_first=*/false);
}

absl::Status BuildInPieces(RedisLink& link, const std::string& key, const redis::Value& value) {
  std::vector<redis::Arguments> commands;
  const auto* const stream = std::get_if<redis::StreamLog>(&value.data);
  if (stream != nullptr) {
    redis::StreamLog groups = *stream;
    groups.EraseOldest(groups.size());
    groups.SetCounters({});
    commands.push_back({"RESTORE", key, "0", redis::SealPayload(redis::EncodeDump(groups))});
  }
  size_t rank = 0;
  do {
    const bool is_first = rank == 0;
    const size_t end = std::min(rank + kPieceElements, value.count());
    for (size_t bytes = 0; rank < end && bytes < kPieceBytes; ++rank)
      bytes += AddElement(key, value, rank, commands);
    RETURN_IF_ERROR(AddPiece(link, key, std::exchange(commands, {}), is_first));
  } while (rank < value.count());
  if (stream == nullptr) return absl::OkStatus();
  const redis::StreamLog::Counters counters = stream->counters();
  return link
      .Call({"XSETID", key, counters.last.Text(), "ENTRIESADDED", absl::StrCat(counters.added),
             "MAXDELETEDID", counters.last_deleted.Text()})
      .status();
}

}  // namespace

absl::StatusOr<redis::Value> ReadInPieces(RedisLink& link, const std::string& key) {
  ASSIGN_OR_RETURN(const RedisReply type, link.Call({"TYPE", key}));
  if (type.text == "stream") return ReadStreamInPieces(link, key);
  if (type.text == "set") return ScanInPieces(link, "SSCAN", key, {redis::Set()});
  if (type.text == "hash") return ReadHashInPieces(link, key);
  if (type.text == "zset") return ScanInPieces(link, "ZSCAN", key, {redis::SortedSet()});
  if (type.text == "list" || type.text == "none") return ReadListInPieces(link, key);
  if (type.text != "string")
    return MakeError(ErrorKind::kValidation, "the type " + type.text + " is not supported");
  return ReadStringInPieces(link, key);
}

absl::Status WriteInPieces(RedisLink& link, const std::string& key, const redis::Value& value,
                           bool replaces) {
  // The hash tag puts the pages into the partition of the final key.
  const std::string unfinished =
      absl::StrCat(key, ":importing:", absl::Hex(SystemEntropy()), "{", key, "}");
  const auto* const text = std::get_if<std::string>(&value.data);
  absl::Status status = text != nullptr ? BuildStringInPieces(link, unfinished, *text)
                                        : BuildInPieces(link, unfinished, value);
  if (status.ok() && value.expiring_hash() != nullptr)
    status = ExpireFieldsInPieces(link, unfinished, *value.expiring_hash());
  if (status.ok()) {
    const redis::Arguments expiry =
        value.expires_ms == 0
            ? redis::Arguments{"PERSIST", unfinished}
            : redis::Arguments{"PEXPIREAT", unfinished, absl::StrCat(value.expires_ms)};
    const absl::StatusOr<RedisReply> replies =
        CallAtomically(link, {expiry, {replaces ? "RENAME" : "RENAMENX", unfinished, key}});
    status = replies.ok() && replies->At(1).number() == 0
                 ? MakeError(ErrorKind::kValidation, "BUSYKEY Target key name already exists.")
                 : replies.status();
  }
  if (absl::IsInvalidArgument(status)) status.Update(link.Call({"DEL", unfinished}).status());
  return status;
}

}  // namespace ringleader::ctl
