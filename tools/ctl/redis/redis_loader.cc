#include "ctl/redis/redis_loader.h"

#include <iostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/env/clock.h"
#include "ctl/redis/large_values.h"
#include "redis/commands/keyspace.h"
#include "redis/dump/rdb_values.h"

namespace ringleader::ctl {
namespace {

constexpr size_t kLoadedEntriesMax = 1000;  // in one pipeline
constexpr size_t kLoadedBytesMax = 4 << 20;
constexpr size_t kRestoredDumpBytesMax = 30 << 20;  // below a gateway's limit for a request
constexpr size_t kDecodedValueBytesMax = size_t{4} << 30;

// Decides by the code of RESTORE's error, which is its first word. A limit of one command is an
// ERR, and need not be a limit of the key. A gateway that is busy with other large commands answers
// TRYAGAIN. Codes such as BUSYKEY, NOPERM and OOM would also apply to the pieces.
bool MayLoadInPieces(const redis::RdbEntry& entry, absl::string_view error) {
  const absl::string_view code = error.substr(0, error.find(' '));
  return code == "ERR" || (code == "TRYAGAIN" && entry.data.size() > kLoadedBytesMax);
}

}  // namespace

absl::Status RedisLoader::Add(redis::RdbEntry entry) {
  // A server writes this for a module that is merely loaded.
  if (entry.kind == redis::RdbEntry::Kind::kModuleData) {
    std::cerr << "warning: the metadata of a module, such as its search indexes, is skipped\n";
    return absl::OkStatus();
  }
  const bool is_key = entry.kind == redis::RdbEntry::Kind::kKey;
  const char* const refusal =
      is_key && entry.database >= redis::kDatabases          ? "there are only databases 0 to 15"
      : entry.key.size() > redis::kKeyBytesMax               ? "a key may have at most 64 KiB"
      : !is_key && entry.data.size() > kRestoredDumpBytesMax ? "its code is too long"
                                                             : nullptr;
  if (refusal != nullptr || redis::IsExpired(entry.expires_ms, SystemClock().WallMicros() / 1000)) {
    refusal != nullptr ? report_.LeftOut(entry, refusal) : report_.Expired();
    return absl::OkStatus();
  }
  if (is_key && std::exchange(database_, entry.database) != entry.database) {
    RETURN_IF_ERROR(Flush());
    RETURN_IF_ERROR(link_.Call({"SELECT", absl::StrCat(database_)}).status());
  }
  if (entry.data.size() > kRestoredDumpBytesMax) return LoadInPieces(entry);
  pending_bytes_ += entry.key.size() + entry.data.size();
  pending_.push_back(std::move(entry));
  return pending_.size() < kLoadedEntriesMax && pending_bytes_ < kLoadedBytesMax ? absl::OkStatus()
                                                                                 : Flush();
}

redis::Arguments RedisLoader::CommandOf(const redis::RdbEntry& entry) const {
  redis::Arguments command = {"FUNCTION", "LOAD", entry.data};
  if (entry.kind == redis::RdbEntry::Kind::kKey)
    command = {"RESTORE", entry.key, absl::StrCat(entry.expires_ms), redis::SealPayload(entry.data),
               "ABSTTL"};
  if (replaces_) command.insert(command.end() - 1, "REPLACE");
  return command;
}

absl::Status RedisLoader::Flush() {
  const std::vector<redis::RdbEntry> entries = std::exchange(pending_, {});
  pending_bytes_ = 0;
  std::vector<redis::Arguments> commands;
  for (const redis::RdbEntry& entry : entries) commands.push_back(CommandOf(entry));
  ASSIGN_OR_RETURN(const std::vector<RedisReply> replies, link_.CallAll(commands));
  for (size_t i = 0; i < entries.size(); ++i) {
    const std::string& text = replies[i].text;
    if (!replies[i].is_error) {
      report_.Moved(entries[i]);
    } else if (entries[i].kind == redis::RdbEntry::Kind::kKey &&
               MayLoadInPieces(entries[i], text)) {
      RETURN_IF_ERROR(LoadInPieces(entries[i]));
    } else {
      report_.LeftOut(entries[i], text);
    }
  }
  return absl::OkStatus();
}

absl::Status RedisLoader::LoadInPieces(const redis::RdbEntry& entry) {
  absl::StatusOr<redis::Value> value = redis::DecodeDump(entry.data, kDecodedValueBytesMax);
  if (value.ok()) value->expires_ms = entry.expires_ms;
  absl::Status status =
      value.ok() ? WriteInPieces(link_, entry.key, *value, replaces_) : value.status();
  if (absl::IsUnavailable(status)) return status;
  status.ok() ? report_.Moved(entry) : report_.LeftOut(entry, status.message());
  return absl::OkStatus();
}

}  // namespace ringleader::ctl
