// The commands for strings and counters.
#include <algorithm>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "redis/commands/command.h"
#include "redis/commands/string_bytes.h"
#include "redis/protocol/numbers.h"

namespace ringleader::redis {
namespace {

// LCS needs four bytes for each pair of positions.
constexpr size_t kLcsCellsMax = 4 << 20;

// The options of SET and GETEX.
struct SetOptions {
  bool if_absent = false;
  bool if_present = false;
  bool returns_old = false;
  std::string expiry;  // the option, in lower case
  const std::string* time = nullptr;
};

absl::StatusOr<SetOptions> SetOptionsOf(const Call& call, bool is_set) {
  SetOptions options;
  for (size_t at = is_set ? 3 : 2; at < call.size(); ++at) {
    const std::string word = absl::AsciiStrToLower(call[at]);
    const bool has_time = word == "ex" || word == "px" || word == "exat" || word == "pxat";
    if (is_set && word == "nx" && !options.if_present) {
      options.if_absent = true;
    } else if (is_set && word == "xx" && !options.if_absent) {
      options.if_present = true;
    } else if (is_set && word == "get") {
      options.returns_old = true;
    } else if (has_time ? at + 1 < call.size() : word == (is_set ? "keepttl" : "persist")) {
      if (!options.expiry.empty() && options.expiry != word) return SyntaxError();
      options.expiry = word;
      if (has_time) options.time = &call[++at];
    } else {
      return SyntaxError();
    }
  }
  return options;
}

// Returns the expiry time that the options set, or 0.
absl::StatusOr<int64_t> ExpiryOf(const Call& call, const SetOptions& options) {
  if (options.time == nullptr) return 0;
  ASSIGN_OR_RETURN(int64_t time, IntegerOf(*options.time));
  const int64_t base_ms = absl::EndsWith(options.expiry, "at") ? 0 : call.keyspace.latest_ms();
  if (time <= 0 || __builtin_mul_overflow(time, options.expiry[0] == 'e' ? 1000 : 1, &time) ||
      __builtin_add_overflow(time, base_ms, &time)) {
    return Refusal(absl::StrCat("invalid expire time in '", call.name(), "' command"));
  }
  return time;
}

absl::Status GetString(Call& call) {
  ASSIGN_OR_RETURN(const std::string* const text, call.FindString(1));
  return call.ReplyBulkOrNull(text);
}

absl::Status SetWith(Call& call, const std::string& text, const SetOptions& options) {
  RETURN_IF_ERROR(CheckStringBytes(text.size()));
  ASSIGN_OR_RETURN(int64_t expires_ms, ExpiryOf(call, options));
  if (options.returns_old) RETURN_IF_ERROR(GetString(call));
  if (options.if_absent || options.if_present || options.expiry == "keepttl") {
    ASSIGN_OR_RETURN(const Value* const old, call.Find(1));
    if (old != nullptr ? options.if_absent : options.if_present)
      return options.returns_old ? absl::OkStatus() : call.ReplyNull();
    if (old != nullptr && options.expiry == "keepttl") expires_ms = old->expires_ms;
  }
  call.keyspace.Put(call.KeyAt(1), {text, expires_ms});
  return options.returns_old ? absl::OkStatus() : call.ReplyOk();
}

absl::Status SetString(Call& call) {
  ASSIGN_OR_RETURN(const SetOptions options, SetOptionsOf(call, /*is_set=*/true));
  return SetWith(call, call[2], options);
}

absl::Status SetEx(Call& call) {
  return SetWith(call, call[3], {.expiry = "ex", .time = &call[2]});
}

absl::Status PSetEx(Call& call) {
  return SetWith(call, call[3], {.expiry = "px", .time = &call[2]});
}

absl::Status GetSet(Call& call) { return SetWith(call, call[2], {.returns_old = true}); }

absl::Status GetEx(Call& call) {
  ASSIGN_OR_RETURN(const SetOptions options, SetOptionsOf(call, /*is_set=*/false));
  ASSIGN_OR_RETURN(const std::string* const text, call.FindString(1));
  if (text == nullptr) return call.ReplyNull();
  ASSIGN_OR_RETURN(const int64_t expires_ms, ExpiryOf(call, options));
  ASSIGN_OR_RETURN(Value* const value, call.Find(1));
  call.reply.Bulk(*text);
  if (expires_ms != 0 && expires_ms <= call.keyspace.now_ms()) {
    call.keyspace.Erase(call.KeyAt(1));
  } else if (!options.expiry.empty() && value->expires_ms != expires_ms) {
    value->expires_ms = expires_ms;
    call.MarkChanged(1);
  }
  return absl::OkStatus();
}

absl::Status GetDel(Call& call) {
  ASSIGN_OR_RETURN(const std::string* const text, call.FindString(1));
  call.reply.BulkOrNull(text);
  if (text != nullptr) call.keyspace.Erase(call.KeyAt(1));
  return absl::OkStatus();
}

absl::Status MGet(Call& call) {
  call.reply.Array(call.size() - 1);
  for (size_t at = 1; at < call.size(); ++at) {
    ASSIGN_OR_RETURN(Value* const value, call.Find(at));
    ASSIGN_OR_RETURN(const std::string* const text,
                     value == nullptr ? nullptr : call.keyspace.StringOf(*value));
    call.reply.BulkOrNull(text);
  }
  return absl::OkStatus();
}

template <bool if_absent>
absl::Status MSet(Call& call) {
  if (call.size() % 2 == 0) return WrongArity(call.name());
  for (size_t at = 1; at < call.size(); at += 2) {
    RETURN_IF_ERROR(CheckStringBytes(call[at + 1].size()));
    if (!if_absent) continue;
    ASSIGN_OR_RETURN(const Value* const value, call.Find(at));
    if (value != nullptr) return call.ReplyInteger(0);
  }
  for (size_t at = 1; at < call.size(); at += 2) call.keyspace.Put(call.KeyAt(at), {call[at + 1]});
  return if_absent ? call.ReplyInteger(1) : call.ReplyOk();
}

// Replaces the string of the first key and keeps its expiry time. `old` is null if there is none.
void ReplaceString(Call& call, std::string* old, std::string text) {
  if (old == nullptr) return call.keyspace.Put(call.KeyAt(1), {std::move(text)});
  *old = std::move(text);
  call.MarkChanged(1);
}

absl::Status AddToCounter(Call& call, int64_t increment) {
  ASSIGN_OR_RETURN(std::string* const text, call.FindString(1));
  ASSIGN_OR_RETURN(const int64_t old, text == nullptr ? 0 : IntegerOf(*text));
  ASSIGN_OR_RETURN(const int64_t sum, CheckedSum(old, increment));
  ReplaceString(call, text, absl::StrCat(sum));
  return call.ReplyInteger(sum);
}

absl::Status Incr(Call& call) { return AddToCounter(call, 1); }
absl::Status Decr(Call& call) { return AddToCounter(call, -1); }

absl::Status IncrBy(Call& call) {
  ASSIGN_OR_RETURN(const int64_t increment, IntegerOf(call[2]));
  return AddToCounter(call, increment);
}

absl::Status DecrBy(Call& call) {
  ASSIGN_OR_RETURN(const int64_t decrement, IntegerOf(call[2]));
  if (decrement == INT64_MIN) return Refusal("decrement would overflow");
  return AddToCounter(call, -decrement);
}

absl::Status IncrByFloat(Call& call) {
  ASSIGN_OR_RETURN(std::string* const text, call.FindString(1));
  const std::optional<long double> old = text == nullptr ? 0 : ParseLongDouble(*text);
  const std::optional<long double> increment = ParseLongDouble(call[2]);
  if (!old.has_value() || !increment.has_value()) return Refusal("value is not a valid float");
  ASSIGN_OR_RETURN(const std::string sum, CheckedFloatSum(*old, *increment));
  ReplaceString(call, text, sum);
  return call.ReplyBulk(sum);
}

absl::Status WriteAt(Call& call, size_t offset, const std::string& bytes) {
  ASSIGN_OR_RETURN(const StringBytes text,
                   StringBytes::Grow(call, 1, offset + bytes.size(), kValueBytesMax));
  text.Write(offset, bytes);
  return call.ReplyCount(text.length());
}

absl::Status Append(Call& call) {
  ASSIGN_OR_RETURN(const StringBytes text, StringBytes::Find(call, 1));
  return WriteAt(call, text.length(), call[2]);
}

absl::Status StrLen(Call& call) {
  ASSIGN_OR_RETURN(const StringBytes text, StringBytes::Find(call, 1));
  return call.ReplyCount(text.length());
}

absl::Status SetRange(Call& call) {
  ASSIGN_OR_RETURN(const int64_t offset, IntegerOf(call[2]));
  if (offset < 0) return Refusal("offset is out of range");
  return call[3].empty() ? StrLen(call) : WriteAt(call, static_cast<size_t>(offset), call[3]);
}

absl::Status GetRange(Call& call) {
  ASSIGN_OR_RETURN(const int64_t first, IntegerOf(call[2]));
  ASSIGN_OR_RETURN(const int64_t last, IntegerOf(call[3]));
  ASSIGN_OR_RETURN(const StringBytes text, StringBytes::Find(call, 1));
  if (first < 0 && last < first) return call.ReplyBulk("");
  // Unlike LRANGE, an end before the string means its first byte.
  const Span span =
      SpanOf(first, std::max(last, -static_cast<int64_t>(text.length())), text.length());
  if (span.size() > kReplyBytesMax) return ReplyTooLarge();
  if (text.is_sparse()) RETURN_IF_ERROR(call.keyspace.Expand(span.size()));
  return call.ReplyBulk(text.Read(span));
}

// A run of bytes that two strings have in common.
struct CommonRun {
  size_t in_a = 0;
  size_t in_b = 0;
  size_t size = 0;
};

// Returns the runs of a longest common subsequence, the last one first.
std::vector<CommonRun> CommonRuns(absl::string_view a, absl::string_view b) {
  const size_t width = b.size() + 1;
  std::vector<uint32_t> lengths((a.size() + 1) * width);
  const auto length = [&](size_t i, size_t j) -> uint32_t& { return lengths[i * width + j]; };
  for (size_t i = 1; i <= a.size(); ++i) {
    for (size_t j = 1; j <= b.size(); ++j) {
      length(i, j) = a[i - 1] == b[j - 1] ? length(i - 1, j - 1) + 1
                                          : std::max(length(i - 1, j), length(i, j - 1));
    }
  }
  std::vector<CommonRun> runs;
  for (size_t i = a.size(), j = b.size(); i > 0 && j > 0;) {
    if (a[i - 1] != b[j - 1]) {
      --(length(i - 1, j) > length(i, j - 1) ? i : j);
      continue;
    }
    if (runs.empty() || runs.back().in_a != i || runs.back().in_b != j) runs.emplace_back();
    runs.back() = {--i, --j, runs.back().size + 1};
  }
  return runs;
}

struct LcsOptions {
  bool wants_length = false;
  bool wants_runs = false;
  bool wants_run_lengths = false;
  int64_t run_length_min = 0;
};

absl::StatusOr<LcsOptions> LcsOptionsOf(const Call& call) {
  LcsOptions options;
  for (size_t at = 3; at < call.size(); ++at) {
    if (IsWord(call[at], "len")) {
      options.wants_length = true;
    } else if (IsWord(call[at], "idx")) {
      options.wants_runs = true;
    } else if (IsWord(call[at], "withmatchlen")) {
      options.wants_run_lengths = true;
    } else if (IsWord(call[at], "minmatchlen") && at + 1 < call.size()) {
      ASSIGN_OR_RETURN(options.run_length_min, IntegerOf(call[++at]));
    } else {
      return SyntaxError();
    }
  }
  if (options.wants_length && options.wants_runs)
    return Refusal("If you want both the length and indexes, please just use IDX.");
  return options;
}

absl::Status Lcs(Call& call) {
  absl::string_view texts[2];
  for (const size_t at : {1, 2}) {
    ASSIGN_OR_RETURN(Value* const value, call.Find(at));
    if (value == nullptr) continue;
    ASSIGN_OR_RETURN(const std::string* const text, call.keyspace.StringOf(*value));
    if (text == nullptr) return Refusal("The specified keys must contain string values");
    texts[at - 1] = *text;
  }
  ASSIGN_OR_RETURN(const LcsOptions options, LcsOptionsOf(call));
  if (texts[0].size() * texts[1].size() > kLcsCellsMax)
    return Refusal(absl::StrCat("the product of the lengths may be at most ", kLcsCellsMax));
  std::vector<CommonRun> runs = CommonRuns(texts[0], texts[1]);
  std::string common;
  for (auto run = runs.rbegin(); run != runs.rend(); ++run)
    absl::StrAppend(&common, texts[0].substr(run->in_a, run->size));
  if (options.wants_length) return call.ReplyCount(common.size());
  if (!options.wants_runs) return call.ReplyBulk(common);
  std::erase_if(runs, [&options](const CommonRun& run) {
    return static_cast<int64_t>(run.size) < options.run_length_min;
  });
  call.reply.Map(2);
  call.reply.Bulk("matches");
  call.reply.Array(runs.size());
  for (const CommonRun& run : runs) {
    call.reply.Array(options.wants_run_lengths ? 3 : 2);
    for (const size_t begin : {run.in_a, run.in_b}) {
      call.reply.Array(2);
      call.reply.Count(begin);
      call.reply.Count(begin + run.size - 1);
    }
    if (options.wants_run_lengths) call.reply.Count(run.size);
  }
  call.reply.Bulk("len");
  return call.ReplyCount(common.size());
}

}  // namespace

std::vector<Command> StringCommands() {
  constexpr KeyPositions kPairedKeys = {1, -1, 2};
  return {{"get", 2, kReads, GetString},
          {"set", -3, kGrows | kBlind, SetString},
          {"setex", 4, kGrows | kBlind, SetEx},
          {"psetex", 4, kGrows | kBlind, PSetEx},
          {"setnx", 3, kGrows, MSet<true>},
          {"getset", 3, kGrows, GetSet},
          {"getex", -2, kWrites, GetEx},
          {"getdel", 2, kWrites, GetDel},
          {"mget", -2, kReads, MGet, kAllKeys},
          {"mset", -3, kGrows | kBlind, MSet<false>, kPairedKeys},
          {"msetnx", -3, kGrows, MSet<true>, kPairedKeys},
          {"incr", 2, kGrows, Incr},
          {"decr", 2, kGrows, Decr},
          {"incrby", 3, kGrows, IncrBy},
          {"decrby", 3, kGrows, DecrBy},
          {"incrbyfloat", 3, kGrows, IncrByFloat},
          {"append", 3, kGrows, Append},
          {"strlen", 2, kReads, StrLen},
          {"setrange", 4, kGrows, SetRange},
          {"getrange", 4, kReads, GetRange},
          {"substr", 4, kReads, GetRange},
          {"lcs", -3, kReads | kCostly, Lcs, kTwoKeys}};
}

}  // namespace ringleader::redis
