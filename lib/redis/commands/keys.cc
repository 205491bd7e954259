// The commands for keys of any type, and for their expiry.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "redis/commands/command.h"
#include "redis/protocol/numbers.h"

namespace ringleader::redis {
namespace {

absl::Status Exists(Call& call) {
  size_t count = 0;
  for (size_t at = 1; at < call.size(); ++at) {
    ASSIGN_OR_RETURN(const Value* const value, call.Find(at));
    if (value != nullptr) ++count;
  }
  return call.ReplyCount(count);
}

absl::Status Del(Call& call) {
  for (size_t at = 1; at < call.size(); ++at) RETURN_IF_ERROR(call.Find(at).status());
  size_t count = 0;
  for (size_t at = 1; at < call.size(); ++at) {
    if (*call.Find(at) == nullptr) continue;
    call.keyspace.Erase(call.KeyAt(at));
    ++count;
  }
  return call.ReplyCount(count);
}

absl::Status TypeOfKey(Call& call) {
  ASSIGN_OR_RETURN(const Value* const value, call.Find(1));
  call.reply.Simple(value == nullptr ? "none" : TypeName(value->data.index()));
  return absl::OkStatus();
}

template <bool replaces>
absl::Status Rename(Call& call) {
  ASSIGN_OR_RETURN(Value* const source, call.Find(1));
  ASSIGN_OR_RETURN(const Value* const target, call.Find(2));
  if (source == nullptr) return Refusal("no such key");
  if (target != nullptr && !replaces) return call.ReplyInteger(0);
  if (source != target) {
    call.keyspace.Put(call.KeyAt(2), std::move(*source));
    call.keyspace.Erase(call.KeyAt(1));
  }
  return replaces ? call.ReplyOk() : call.ReplyInteger(1);
}

// Copies the first key to `target`, which may be in another database. Returns false if it does not.
absl::StatusOr<bool> CopyTo(Call& call, const Key& target, bool replaces) {
  if (target == call.KeyAt(1)) return Refusal("source and destination objects are the same");
  for (const Action action : {Action::kWrite, Action::kRead})
    RETURN_IF_ERROR(Check(call.guard, action, target.database, &target.name));
  ASSIGN_OR_RETURN(const Value* const source, call.Find(1));
  if (source == nullptr) return false;
  ASSIGN_OR_RETURN(const Value* const old, call.keyspace.Find(target));
  if (old != nullptr && !replaces) return false;
  // Pages count for the size of their database, so they do not stay behind in another.
  call.keyspace.Put(target, source->Duplicate());
  return true;
}

absl::Status Copy(Call& call) {
  Key target = call.KeyAt(2);
  bool replaces = false;
  for (size_t at = 3; at < call.size(); ++at) {
    if (IsWord(call[at], "replace")) {
      replaces = true;
    } else if (IsWord(call[at], "db") && at + 1 < call.size()) {
      ASSIGN_OR_RETURN(target.database, DatabaseOf(call[++at]));
    } else {
      return SyntaxError();
    }
  }
  ASSIGN_OR_RETURN(const bool is_copied, CopyTo(call, target, replaces));
  return call.ReplyInteger(is_copied ? 1 : 0);
}

absl::Status Move(Call& call) {
  ASSIGN_OR_RETURN(const int database, DatabaseOf(call[2]));
  ASSIGN_OR_RETURN(const bool is_copied, CopyTo(call, {database, call[1]}, /*replaces=*/false));
  if (is_copied) call.keyspace.Erase(call.KeyAt(1));
  return call.ReplyInteger(is_copied ? 1 : 0);
}

absl::StatusOr<ExpiryConditions> ExpiryConditionsOf(const Call& call) {
  ExpiryConditions only;
  for (size_t at = 3; at < call.size(); ++at) {
    if (!only.Take(call[at])) return Refusal(absl::StrCat("Unsupported option ", call[at]));
  }
  if (only.if_none && (only.if_any || only.if_later || only.if_earlier))
    return Refusal("NX and XX, GT or LT options at the same time are not compatible");
  if (only.if_later && only.if_earlier)
    return Refusal("GT and LT options at the same time are not compatible");
  return only;
}

template <int64_t unit_ms, bool is_relative>
absl::Status Expire(Call& call) {
  ASSIGN_OR_RETURN(const ExpiryConditions conditions, ExpiryConditionsOf(call));
  ASSIGN_OR_RETURN(int64_t time, IntegerOf(call[2]));
  const bool is_over = is_relative && time <= 0;
  if (__builtin_mul_overflow(time, unit_ms, &time) ||
      __builtin_add_overflow(time, is_relative ? call.keyspace.latest_ms() : 0, &time)) {
    return Refusal(absl::StrCat("invalid expire time in '", call.name(), "' command"));
  }
  ASSIGN_OR_RETURN(Value* const value, call.Find(1));
  if (value == nullptr || !conditions.Allow(value->expires_ms, time)) return call.ReplyInteger(0);
  value->expires_ms = time;
  call.MarkChanged(1);
  if (is_over || time <= call.keyspace.now_ms()) call.keyspace.Erase(call.KeyAt(1));
  return call.ReplyInteger(1);
}

template <int64_t unit_ms, bool is_relative>
absl::Status Ttl(Call& call) {
  ASSIGN_OR_RETURN(const Value* const value, call.Find(1));
  if (value == nullptr) return call.ReplyInteger(-2);
  if (value->expires_ms == 0) return call.ReplyInteger(-1);
  const int64_t time_ms =
      std::max<int64_t>(0, value->expires_ms - (is_relative ? call.keyspace.latest_ms() : 0));
  return call.ReplyInteger(time_ms / unit_ms + (2 * (time_ms % unit_ms) >= unit_ms ? 1 : 0));
}

absl::Status Persist(Call& call) {
  ASSIGN_OR_RETURN(Value* const value, call.Find(1));
  if (value == nullptr || value->expires_ms == 0) return call.ReplyInteger(0);
  value->expires_ms = 0;
  call.MarkChanged(1);
  return call.ReplyInteger(1);
}

// Returns the name that Redis has for the nearest of its encodings.
absl::string_view EncodingOf(const Value& value) {
  constexpr size_t kEmbeddedBytesMax = 44;
  if (const auto* text = std::get_if<std::string>(&value.data))
    return ParseInteger(*text).has_value()     ? "int"
           : text->size() <= kEmbeddedBytesMax ? "embstr"
                                               : "raw";
  if (std::holds_alternative<Bitmap>(value.data)) return "raw";
  if (std::holds_alternative<List>(value.data)) return "quicklist";
  if (std::holds_alternative<StreamLog>(value.data)) return "stream";
  if (std::holds_alternative<Set>(value.data)) return "hashtable";
  if (value.space().generation == 0)
    return value.expiring_hash() == nullptr ? "listpack" : "listpackex";
  return std::holds_alternative<Hash>(value.data) ? "hashtable" : "skiplist";
}

absl::Status DescribeObject(Call& call) {
  if (IsWord(call[1], "idletime") || IsWord(call[1], "freq"))
    return Refusal("the time and the frequency of a key's use are not stored");
  const bool wants_encoding = IsWord(call[1], "encoding");
  if (call.size() != 3 || (!wants_encoding && !IsWord(call[1], "refcount")))
    return UnknownSubcommand(call.arguments);
  ASSIGN_OR_RETURN(const Value* const value, call.Find(2));
  if (value == nullptr) return call.ReplyNull();
  return wants_encoding ? call.ReplyBulk(EncodingOf(*value)) : call.ReplyInteger(1);
}

absl::Status MemoryUsage(Call& call) {
  if (call.size() < 3 || !IsWord(call[1], "usage")) return UnknownSubcommand(call.arguments);
  if (call.size() != 3 && (call.size() != 5 || !IsWord(call[3], "samples"))) return SyntaxError();
  ASSIGN_OR_RETURN(const Value* const value, call.Find(2));
  if (value == nullptr) return call.ReplyNull();
  return call.ReplyCount(StoredBytes(call[2], *value));
}

}  // namespace

std::vector<Command> KeyCommands() {
  return {{"object", -2, kReads, DescribeObject, kSubcommandKey},
          {"memory", -2, kReads, MemoryUsage, kSubcommandKey},
          {"exists", -2, kReads | kIgnoresValues, Exists, kAllKeys},
          {"touch", -2, kReads | kIgnoresValues, Exists, kAllKeys},
          {"del", -2, kWrites | kIgnoresValues, Del, kAllKeys},
          {"unlink", -2, kWrites | kIgnoresValues, Del, kAllKeys},
          {"type", 2, kReads, TypeOfKey},
          {"rename", 3, kWrites, Rename<true>, kTwoKeys},
          {"renamenx", 3, kWrites, Rename<false>, kTwoKeys},
          {"copy", -3, kGrows | kOtherKeys, Copy, kTwoKeys},
          {"move", 3, kWrites | kOtherKeys, Move},
          {"expire", -3, kWrites, Expire<1000, true>},
          {"pexpire", -3, kWrites, Expire<1, true>},
          {"expireat", -3, kWrites, Expire<1000, false>},
          {"pexpireat", -3, kWrites, Expire<1, false>},
          {"ttl", 2, kReads, Ttl<1000, true>},
          {"pttl", 2, kReads, Ttl<1, true>},
          {"expiretime", 2, kReads, Ttl<1000, false>},
          {"pexpiretime", 2, kReads, Ttl<1, false>},
          {"persist", 2, kWrites, Persist}};
}

}  // namespace ringleader::redis
