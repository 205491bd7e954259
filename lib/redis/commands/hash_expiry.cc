// The commands for the expiry of hash fields. Keyspace::Find hides the fields that have expired.
#include <algorithm>

#include "absl/strings/ascii.h"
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

struct FieldExpiry {
  int64_t expires_ms = 0;
  bool is_over = false;
};

absl::StatusOr<FieldExpiry> FieldExpiryOf(const Call& call, absl::string_view text, int64_t unit_ms,
                                          bool is_relative) {
  ASSIGN_OR_RETURN(const int64_t time, IntegerOf(text));
  if (time < 0) return Refusal("invalid expire time, must be >= 0");
  const int64_t base_ms = is_relative ? call.keyspace.latest_ms() : 0;
  if (time > (kFieldExpiryMsMax - base_ms) / unit_ms)
    return Refusal(absl::StrCat("invalid expire time in '", call.name(), "' command"));
  const int64_t expires_ms = base_ms + time * unit_ms;
  return FieldExpiry{expires_ms, time == 0 || expires_ms <= call.keyspace.now_ms()};
}

void ApplyExpiry(Hash& hash, absl::string_view name, const FieldExpiry& expiry) {
  expiry.is_over ? void(hash.Erase(name)) : hash.SetExpiry(name, expiry.expires_ms);
}

// Follows a change of the expiries of `count` fields. It erases as many hidden fields, so that
// they cannot pile up under writers that are faster than the steps of Keyspace::Find.
void FinishExpiries(Call& call, Hash& hash, size_t count, const FieldExpiry& expiry) {
  hash.EraseHidden(count * 2 * kLeafBytesMax);
  call.MarkChanged(1);
  const char* const event = expiry.is_over           ? "hdel"
                            : expiry.expires_ms == 0 ? "hpersist"
                                                     : "hexpire";
  Notify(call.keyspace, 'h', event, call.KeyAt(1));
  if (hash.empty()) Notify(call.keyspace, 'g', "del", call.KeyAt(1));
}

template <int64_t unit_ms, bool is_relative>
absl::Status HExpire(Call& call) {
  ASSIGN_OR_RETURN(Hash* const hash, call.Open<Hash>(1));
  ASSIGN_OR_RETURN(const FieldExpiry expiry, FieldExpiryOf(call, call[2], unit_ms, is_relative));
  ExpiryConditions conditions;
  ASSIGN_OR_RETURN(const auto names,
                   FieldNamesOf(call, conditions.Take(call[3]) ? 4 : 3,
                                "Parameter `numFields` should be greater than 0"));
  bool has_changed = false;
  call.reply.Array(names.size());
  for (const std::string& name : names) {
    if (hash->Find(name) == nullptr) {
      call.reply.Integer(kNoSuchField);
    } else if (!conditions.Allow(hash->ExpiryOf(name), expiry.expires_ms)) {
      call.reply.Integer(kFieldUnchanged);
    } else {
      ApplyExpiry(*hash, name, expiry);
      call.reply.Integer(expiry.is_over ? kFieldDeleted : kFieldChanged);
      has_changed = true;
    }
  }
  if (has_changed) FinishExpiries(call, *hash, names.size(), expiry);
  return absl::OkStatus();
}

// The options of HSETEX and HGETEX, which may come in any order.
struct FieldOptions {
  Span fields;  // among the arguments; HSETEX has a value after each name
  std::optional<FieldExpiry> expiry;
  bool has_lasting_word = false;  // KEEPTTL in HSETEX, and PERSIST in HGETEX
  std::optional<bool> must_exist;
};

absl::StatusOr<FieldOptions> FieldOptionsOf(const Call& call, bool sets) {
  FieldOptions options;
  for (size_t at = 2; at < call.size(); ++at) {
    const std::string word = absl::AsciiStrToLower(call[at]);
    const bool has_time = word == "ex" || word == "px" || word == "exat" || word == "pxat";
    if ((has_time || word == "fields") && at + 1 == call.size()) return WrongArity(call.name());
    if (word == "fields" && options.fields.size() == 0) {
      ASSIGN_OR_RETURN(const int64_t count, IntegerFrom(1, call[++at], "invalid number of fields"));
      const size_t width = sets ? 2 : 1;
      if (static_cast<size_t>(count) > (call.size() - at - 1) / width)
        return Refusal("wrong number of arguments");
      options.fields = {at + 1, at + 1 + count * width};
      at = options.fields.end - 1;
    } else if (has_time || word == (sets ? "keepttl" : "persist")) {
      if (options.expiry.has_value() || std::exchange(options.has_lasting_word, !has_time)) {
        return Refusal(absl::StrCat("Only one of EX, PX, EXAT, PXAT or ",
                                    sets ? "KEEPTTL" : "PERSIST", " arguments can be specified"));
      }
      if (!has_time) continue;
      ASSIGN_OR_RETURN(options.expiry, FieldExpiryOf(call, call[++at], word[0] == 'e' ? 1000 : 1,
                                                     word.size() == 2));
    } else if (sets && (word == "fxx" || word == "fnx")) {
      if (std::exchange(options.must_exist, word == "fxx").has_value())
        return Refusal("Only one of FXX or FNX arguments can be specified");
    } else {
      return Refusal("unknown argument: " + call[at].substr(0, 128));
    }
  }
  if (options.fields.size() == 0) return Refusal("missing FIELDS argument");
  return options;
}

absl::Status HSetEx(Call& call) {
  ASSIGN_OR_RETURN(const FieldOptions options, FieldOptionsOf(call, /*sets=*/true));
  ASSIGN_OR_RETURN(Hash* const hash, call.Open<Hash>(1));
  const Span fields = options.fields;
  for (size_t at = fields.begin; options.must_exist.has_value() && at < fields.end; at += 2) {
    if ((hash->Find(call[at]) != nullptr) != options.must_exist) return call.ReplyInteger(0);
  }
  for (size_t at = fields.begin; at < fields.end; at += 2) {
    hash->Put(call[at], call[at + 1]);
    if (!options.has_lasting_word)
      ApplyExpiry(*hash, call[at], options.expiry.value_or(FieldExpiry()));
  }
  call.MarkChanged(1);
  Notify(call.keyspace, 'h', "hset", call.KeyAt(1));
  if (options.expiry.has_value()) FinishExpiries(call, *hash, fields.size() / 2, *options.expiry);
  return call.ReplyInteger(1);
}

absl::Status HGetEx(Call& call) {
  ASSIGN_OR_RETURN(Hash* const hash, call.Open<Hash>(1));
  ASSIGN_OR_RETURN(const FieldOptions options, FieldOptionsOf(call, /*sets=*/false));
  const FieldExpiry expiry = options.expiry.value_or(FieldExpiry());
  size_t changed = 0;
  call.reply.Array(options.fields.size());
  for (size_t at = options.fields.begin; at < options.fields.end; ++at) {
    const std::string* const value = hash->Find(call[at]);
    call.reply.BulkOrNull(value);
    if (options.expiry.has_value() ? value != nullptr
                                   : options.has_lasting_word && hash->ExpiryOf(call[at]) != 0) {
      ApplyExpiry(*hash, call[at], expiry);
      ++changed;
    }
  }
  if (changed > 0) FinishExpiries(call, *hash, changed, expiry);
  return absl::OkStatus();
}

absl::Status HGetDel(Call& call) {
  ASSIGN_OR_RETURN(Hash* const hash, call.Open<Hash>(1));
  ASSIGN_OR_RETURN(const auto names, FieldNamesOf(call, 2));
  call.reply.Array(names.size());
  for (const std::string& name : names) {
    const std::string* const value = hash->Find(name);
    call.reply.BulkOrNull(value);
    if (value != nullptr && hash->Erase(name)) call.MarkChanged(1);
  }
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
          {"hpersist", -5, kWrites, HPersist},
          {"hsetex", -6, kGrows, HSetEx},
          {"hgetex", -5, kWrites, HGetEx},
          {"hgetdel", -5, kWrites, HGetDel}};
}

}  // namespace ringleader::redis
