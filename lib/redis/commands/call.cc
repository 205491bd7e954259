#include "redis/commands/call.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <numeric>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "redis/protocol/glob.h"
#include "redis/protocol/numbers.h"

namespace ringleader::redis {
namespace {

constexpr int64_t kRepeatedDrawsMax = 1'000'000;

}  // namespace

absl::Status Refusal(absl::string_view cause) {
  return absl::InvalidArgumentError(absl::StrCat("ERR ", cause));
}

absl::Status SyntaxError() { return Refusal("syntax error"); }

absl::Status WrongType() {
  return absl::InvalidArgumentError(
      "WRONGTYPE Operation against a key holding the wrong kind of value");
}

absl::Status ReplyTooLarge() {
  return absl::OutOfRangeError(
      absl::StrCat("ERR a reply may have at most ", kReplyBytesMax, " bytes; nothing was changed"));
}

absl::Status WrongArity(absl::string_view command) {
  return Refusal(absl::StrCat("wrong number of arguments for '", command, "' command"));
}

absl::Status CheckStringBytes(size_t bytes) {
  if (bytes <= kStringBytesMax) return absl::OkStatus();
  return Refusal(absl::StrCat("string exceeds maximum allowed size (", kStringBytesMax, " bytes)"));
}

absl::StatusOr<int64_t> IntegerOf(absl::string_view text) {
  return IntegerFrom(INT64_MIN, text, "value is not an integer or out of range");
}

absl::StatusOr<int64_t> IntegerFrom(int64_t minimum, absl::string_view text,
                                    absl::string_view cause) {
  const std::optional<int64_t> number = ParseInteger(text);
  if (!number.has_value() || *number < minimum) return Refusal(cause);
  return *number;
}

absl::StatusOr<int64_t> CountOf(absl::string_view text) {
  return IntegerFrom(0, text, "value is out of range, must be positive");
}

absl::StatusOr<int> DatabaseOf(absl::string_view text) {
  ASSIGN_OR_RETURN(const int64_t number, IntegerOf(text));
  if (number < 0 || number >= kDatabases) return Refusal("DB index is out of range");
  return static_cast<int>(number);
}

absl::StatusOr<int64_t> CheckedSum(int64_t a, int64_t b) {
  int64_t sum = 0;
  if (__builtin_add_overflow(a, b, &sum)) return Refusal("increment or decrement would overflow");
  return sum;
}

absl::StatusOr<std::string> CheckedFloatSum(long double a, long double b) {
  if (!std::isfinite(a + b)) return Refusal("increment would produce NaN or Infinity");
  return FormatLongDouble(a + b);
}

Span SpanOf(int64_t first, int64_t last, size_t size) {
  const auto count = static_cast<int64_t>(size);
  if (first < 0) first = std::max<int64_t>(first + count, 0);
  last = last < 0 ? last + count : std::min(last, count - 1);
  if (first > last) return {};
  return {static_cast<size_t>(first), static_cast<size_t>(last) + 1};
}

absl::StatusOr<std::vector<size_t>> DrawPositions(int64_t count, size_t size, Random& random) {
  if (count < -kRepeatedDrawsMax) return Refusal("value is out of range");
  std::vector<size_t> positions;
  if (count < 0) {
    for (; count < 0 && size > 0; ++count) positions.push_back(random.Below(size));
    return positions;
  }
  const size_t wanted = std::min(static_cast<size_t>(count), size);
  if (wanted > kRepeatedDrawsMax) return Refusal("value is out of range");
  positions.resize(wanted);
  std::iota(positions.begin(), positions.end(), 0);
  if (wanted == size) return positions;
  std::map<size_t, size_t> moved;  // a shuffle that stores only the places that it has changed
  for (size_t i = 0; i < wanted; ++i) {
    const size_t other = i + random.Below(size - i);
    const size_t replacement = moved.try_emplace(i, i).first->second;
    positions[i] = std::exchange(moved.try_emplace(other, other).first->second, replacement);
  }
  return positions;
}

absl::StatusOr<int64_t> TimeoutMillisOf(const std::string& text) {
  const std::optional<long double> seconds = ParseLongDouble(text);
  if (!seconds.has_value()) return Refusal("timeout is not a float or out of range");
  if (*seconds < 0) return Refusal("timeout is negative");
  if (*seconds > 9e15) return Refusal("timeout is out of range");
  return static_cast<int64_t>(std::ceil(*seconds * 1000));
}

bool ExpiryConditions::Take(absl::string_view word) {
  bool* const condition = IsWord(word, "nx")   ? &if_none
                          : IsWord(word, "xx") ? &if_any
                          : IsWord(word, "gt") ? &if_later
                          : IsWord(word, "lt") ? &if_earlier
                                               : nullptr;
  if (condition != nullptr) *condition = true;
  return condition != nullptr;
}

bool ExpiryConditions::Allow(int64_t old_ms, int64_t new_ms) const {
  if (old_ms == 0) return !if_any && !if_later;
  return !if_none && (!if_later || new_ms > old_ms) && (!if_earlier || new_ms < old_ms);
}

absl::Status CheckPattern(absl::string_view pattern) {
  if (pattern.size() <= kPatternBytesMax) return absl::OkStatus();
  return Refusal(absl::StrCat("a pattern may have at most ", kPatternBytesMax, " bytes"));
}

absl::StatusOr<ScanOptions> ScanOptionsOf(const Arguments& arguments, size_t cursor_at) {
  ScanOptions options;
  if (!absl::SimpleAtoi(arguments[cursor_at], &options.cursor)) return Refusal("invalid cursor");
  for (size_t at = cursor_at + 1; at < arguments.size(); at += 2) {
    if (IsWord(arguments[at], "novalues")) {
      if (!IsWord(arguments[0], "hscan"))
        return Refusal("NOVALUES option can only be used in HSCAN");
      options.wants_values = false;
      --at;  // it has no argument
      continue;
    }
    if (at + 1 == arguments.size()) return SyntaxError();
    if (IsWord(arguments[at], "count")) {
      ASSIGN_OR_RETURN(options.count, IntegerOf(arguments[at + 1]));
      if (options.count < 1) return SyntaxError();
    } else if (IsWord(arguments[at], "match")) {
      RETURN_IF_ERROR(CheckPattern(arguments[at + 1]));
      options.pattern = arguments[at + 1];
    } else if (IsWord(arguments[at], "type") && cursor_at == 1) {
      options.type = absl::AsciiStrToLower(arguments[at + 1]);
    } else {
      return SyntaxError();
    }
  }
  return options;
}

absl::StatusOr<MultiPop> MultiPopOf(const Arguments& arguments, size_t count_at,
                                    absl::string_view first_word, absl::string_view last_word) {
  ASSIGN_OR_RETURN(const int64_t keys,
                   IntegerFrom(1, arguments[count_at], "numkeys should be greater than 0"));
  MultiPop pop{.keys = {count_at + 1, count_at + 1 + static_cast<size_t>(keys)}};
  const size_t at = pop.keys.end;
  if (at >= arguments.size()) return SyntaxError();
  pop.takes_first = IsWord(arguments[at], first_word);
  if (!pop.takes_first && !IsWord(arguments[at], last_word)) return SyntaxError();
  if (at + 1 == arguments.size()) return pop;
  if (at + 2 == arguments.size() || !IsWord(arguments[at + 1], "count")) return SyntaxError();
  ASSIGN_OR_RETURN(pop.count, IntegerFrom(1, arguments[at + 2], "count should be greater than 0"));
  if (at + 3 != arguments.size()) return SyntaxError();
  return pop;
}

absl::StatusOr<size_t> CardinalityLimitOf(const Arguments& arguments, size_t at) {
  int64_t limit = 0;
  for (; at < arguments.size(); at += 2) {
    if (at + 1 == arguments.size() || !IsWord(arguments[at], "limit")) return SyntaxError();
    ASSIGN_OR_RETURN(limit, IntegerFrom(0, arguments[at + 1], "LIMIT can't be negative"));
  }
  return static_cast<size_t>(limit);
}

std::string Call::name() const { return absl::AsciiStrToLower(arguments[0]); }

absl::StatusOr<Value*> Call::Find(size_t at) {
  absl::StatusOr<Value*> value = keyspace.Find(KeyAt(at));
  if (value.ok() && counts_lookups) keyspace.CountLookup(*value != nullptr);
  return value;
}

absl::StatusOr<std::string*> Call::FindString(size_t at) {
  ASSIGN_OR_RETURN(Value* const value, Find(at));
  if (value == nullptr) return nullptr;
  ASSIGN_OR_RETURN(std::string* const text, keyspace.StringOf(*value));
  if (text == nullptr) return WrongType();
  return text;
}

Bitmap* Call::FindBitmap(size_t at) {
  Value* const value = keyspace.Find(KeyAt(at)).value_or(nullptr);
  Bitmap* const bitmap = value == nullptr ? nullptr : std::get_if<Bitmap>(&value->data);
  if (bitmap != nullptr && counts_lookups) keyspace.CountLookup(/*is_hit=*/true);
  return bitmap;
}

absl::StatusOr<std::string*> Call::EditString(size_t at) {
  ASSIGN_OR_RETURN(const std::string* const old, FindString(at));
  old == nullptr ? keyspace.Put(KeyAt(at), {std::string()}) : MarkChanged(at);
  return FindString(at);
}

bool Call::WaitsDespite(size_t at, const Value::Data& type) {
  const Value* const value = has_waited ? keyspace.Find(KeyAt(at)).value_or(nullptr) : nullptr;
  return value != nullptr && value->data.index() != type.index();
}

absl::Status Call::ReplyOk() {
  reply.Ok();
  return absl::OkStatus();
}

absl::Status Call::ReplyInteger(int64_t number) {
  reply.Integer(number);
  return absl::OkStatus();
}

absl::Status Call::ReplyBulk(absl::string_view bytes) {
  reply.Bulk(bytes);
  return absl::OkStatus();
}

absl::Status Call::ReplyBulkOrNull(const std::string* bytes) {
  reply.BulkOrNull(bytes);
  return absl::OkStatus();
}

absl::Status Call::ReplyNullArray() {
  reply.NullArray();
  return absl::OkStatus();
}

absl::Status Call::ReplyScan(uint64_t cursor, const std::vector<std::string>& elements) {
  reply.Array(2);
  reply.Bulk(absl::StrCat(cursor));
  reply.Array(elements.size());
  for (const std::string& element : elements) reply.Bulk(element);
  return absl::OkStatus();
}

absl::Status Call::Block(int64_t timeout_ms, Span keys, const Value::Data& type) {
  Wait wait{.timeout_ms = timeout_ms, .type = type.index(), .arguments = arguments};
  for (size_t at = keys.begin; at < keys.end; ++at) {
    wait.keys.push_back(KeyAt(at));
    wait.item_versions.push_back(keyspace.SlotOf(KeyAt(at)).item_version);
  }
  keyspace.wait() = std::move(wait);
  return ReplyNullArray();
}

}  // namespace ringleader::redis
