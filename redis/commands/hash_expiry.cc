// The commands for the expiry of hash fields. Keyspace::Find erases the fields that have expired.

#include "absl/strings/str_cat.h"
#include "redis/commands/command.h"
#include "redis/commands/notifications.h"

namespace ringleader::redis {
namespace {

// The replies for one field.
constexpr int64_t kNoSuchField = -2;
constexpr int64_t kFieldHasNoExpiry = -1;
constexpr int64_t kFieldUnchanged = 0;
constexpr int64_t kFieldChanged = 1;
constexpr int64_t kFieldDeleted = 2;

// Reads "FIELDS count name ..." from `at` on, and returns the names.
absl::StatusOr<absl::Span<const std::string>> FieldNamesOf(
    const Call& call, size_t at,
    const char* bad_count = "Number of fields must be a positive integer") {
  if (!IsWord(call[at], "fields"))
    return Refusal("Mandatory argument FIELDS is missing or not at the right position");
  ASSIGN_OR_RETURN(const int64_t count, IntegerFrom(1, call[at + 1], bad_count));
  if (static_cast<size_t>(count) != call.size() - at - 2)
    return Refusal("The `numfields` parameter must match the number of arguments");
  return absl::MakeConstSpan(call.arguments).subspan(at + 2);
}

template <int64_t unit_ms, bool is_relative>
absl::Status HExpire(Call& call) {
  ASSIGN_OR_RETURN(Hash* const hash, call.Open<Hash>(1));
  ASSIGN_OR_RETURN(const int64_t time, IntegerOf(call[2]));
  if (time < 0) return Refusal("invalid expire time, must be >= 0");
  const int64_t base_ms = is_relative ? call.keyspace.latest_ms() : 0;
  if (time > (kFieldExpiryMsMax - base_ms) / unit_ms)
    return Refusal(absl::StrCat("invalid expire time in '", call.name(), "' command"));
  const int64_t expires_ms = base_ms + time * unit_ms;
  const bool is_over = time == 0 || expires_ms <= call.keyspace.now_ms();
  ExpiryConditions conditions;
  ASSIGN_OR_RETURN(const auto names,
                   FieldNamesOf(call, conditions.Take(call[3]) ? 4 : 3,
                                "Parameter `numFields` should be greater than 0"));
  bool has_changed = false;
  call.reply.Array(names.size());
  for (const std::string& name : names) {
    if (hash->Find(name) == nullptr) {
      call.reply.Integer(kNoSuchField);
    } else if (!conditions.Allow(hash->ExpiryOf(name), expires_ms)) {
      call.reply.Integer(kFieldUnchanged);
    } else {
      is_over ? void(hash->Erase(name)) : hash->SetExpiry(name, expires_ms);
      call.reply.Integer(is_over ? kFieldDeleted : kFieldChanged);
      has_changed = true;
    }
  }
  if (!has_changed) return absl::OkStatus();
  call.MarkChanged(1);
  Notify(call.keyspace, 'h', is_over ? "hdel" : "hexpire", call.KeyAt(1));
  if (hash->empty()) Notify(call.keyspace, 'g', "del", call.KeyAt(1));
  return absl::OkStatus();
}

template <int64_t unit_ms, bool is_relative>
absl::Status HTtl(Call& call) {
  ASSIGN_OR_RETURN(const Hash* const hash, call.Open<Hash>(1));
  ASSIGN_OR_RETURN(const auto names, FieldNamesOf(call, 2));
  const int64_t base_ms = is_relative ? call.keyspace.latest_ms() : 0;
  call.reply.Array(names.size());
  for (const std::string& name : names) {
    if (const int64_t expires_ms = hash->ExpiryOf(name); expires_ms != 0) {
      call.reply.Integer((std::max<int64_t>(0, expires_ms - base_ms) + unit_ms - 1) / unit_ms);
    } else {
      call.reply.Integer(hash->Find(name) == nullptr ? kNoSuchField : kFieldHasNoExpiry);
    }
  }
  return absl::OkStatus();
}

absl::Status HPersist(Call& call) {
  ASSIGN_OR_RETURN(Hash* const hash, call.Open<Hash>(1));
  ASSIGN_OR_RETURN(const auto names, FieldNamesOf(call, 2));
  call.reply.Array(names.size());
  for (const std::string& name : names) {
    if (hash->ExpiryOf(name) != 0) {
      hash->SetExpiry(name, 0);
      call.MarkChanged(1);
      call.reply.Integer(kFieldChanged);
    } else {
      call.reply.Integer(hash->Find(name) == nullptr ? kNoSuchField : kFieldHasNoExpiry);
    }
  }
  return absl::OkStatus();
}

}  // namespace

std::vector<Command> HashExpiryCommands() {
  return {{"hexpire", -6, kGrows, HExpire<1000, true>},
          {"hpexpire", -6, kGrows, HExpire<1, true>},
          {"hexpireat", -6, kGrows, HExpire<1000, false>},
          {"hpexpireat", -6, kGrows, HExpire<1, false>},
          {"httl", -5, kReads, HTtl<1000, true>},
          {"hpttl", -5, kReads, HTtl<1, true>},
          {"hexpiretime", -5, kReads, HTtl<1000, false>},
          {"hpexpiretime", -5, kReads, HTtl<1, false>},
          {"hpersist", -5, kWrites, HPersist}};
}

}  // namespace ringleader::redis
