// DUMP and RESTORE.

#include "absl/strings/str_cat.h"
#include "redis/commands/command.h"
#include "redis/dump/rdb_expiring_hashes.h"
#include "redis/dump/rdb_values.h"

namespace ringleader::redis {
namespace {

constexpr size_t kRestoredBytesMax = 256 << 20;

absl::Status Dump(Call& call) {
  ASSIGN_OR_RETURN(const Value* const value, call.Find(1));
  if (value == nullptr) return call.ReplyNull();
  // This needs no page. The bytes of a hash include its hidden fields, which are not dumped.
  const bool has_hidden_fields =
      value->expiring_hash() != nullptr && value->expiring_hash()->hidden_fields() > 0;
  if (value->bytes() > 4 * kReplyBytesMax && !has_hidden_fields) return ReplyTooLarge();
  if (const auto* bitmap = std::get_if<Bitmap>(&value->data); bitmap != nullptr) {
    if (bitmap->length() > kReplyBytesMax) return ReplyTooLarge();
    if (bitmap->sparse().has_value()) RETURN_IF_ERROR(call.keyspace.Expand(bitmap->length()));
  }
  const int version =
      value->expiring_hash() == nullptr ? kRdbVersionWritten : kRdbVersionOfExpiringHashes;
  return call.ReplyBulk(SealPayload(EncodeDump(value->data), version));
}

absl::Status Restore(Call& call) {
  bool replaces = false;
  bool is_absolute = false;
  bool has_usage = false;  // which is not stored
  for (size_t at = 4; at < call.size(); ++at) {
    const bool is_frequency = IsWord(call[at], "freq");
    if (IsWord(call[at], "replace")) {
      replaces = true;
    } else if (IsWord(call[at], "absttl")) {
      is_absolute = true;
    } else if ((is_frequency || IsWord(call[at], "idletime")) && at + 1 < call.size() &&
               !std::exchange(has_usage, true)) {
      ASSIGN_OR_RETURN(const int64_t usage, IntegerOf(call[++at]));
      if (is_frequency && (usage < 0 || usage > 255))
        return Refusal("Invalid FREQ value, must be >= 0 and <= 255");
      if (usage < 0) return Refusal("Invalid IDLETIME value, must be >= 0");
    } else {
      return SyntaxError();
    }
  }
  ASSIGN_OR_RETURN(const Value* const old, call.Find(1));
  if (old != nullptr && !replaces)
    return absl::InvalidArgumentError("BUSYKEY Target key name already exists.");
  ASSIGN_OR_RETURN(int64_t time_ms, IntegerOf(call[2]));
  if (time_ms < 0) return Refusal("Invalid TTL value, must be >= 0");
  if (time_ms != 0 && !is_absolute &&
      __builtin_add_overflow(time_ms, call.keyspace.latest_ms(), &time_ms))
    return Refusal("invalid expire time in 'restore' command");
  const std::optional<absl::string_view> dump = OpenPayload(call[3]);
  if (!dump.has_value()) return Refusal("DUMP payload version or checksum are wrong");
  // The decoder counts two thirds of the memory that an element takes in a tree.
  const size_t free_bytes = call.keyspace.pages().free_bytes();
  const size_t bytes_max = std::min(kRestoredBytesMax, free_bytes / 3 * 2);
  absl::StatusOr<Value> value = DecodeDump(*dump, bytes_max);
  if (absl::IsOutOfRange(value.status()) && bytes_max < kRestoredBytesMax)
    RETURN_IF_ERROR(call.keyspace.Reserve(free_bytes + 1));
  if (!value.ok())
    return Refusal(absl::StrCat(absl::IsDataLoss(value.status()) ? "Bad data format: " : "",
                                value.status().message()));
  if (value->trees().empty()) RETURN_IF_ERROR(CheckStringBytes(value->bytes()));
  value->expires_ms = time_ms;
  call.keyspace.Put(call.KeyAt(1), *std::move(value));
  return call.ReplyOk();
}

}  // namespace

std::vector<Command> DumpCommands() {
  return {{"dump", 2, kReads, Dump}, {"restore", -4, kGrows | kCostly, Restore}};
}

}  // namespace ringleader::redis
