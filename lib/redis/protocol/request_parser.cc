#include "redis/protocol/request_parser.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "redis/protocol/numbers.h"

namespace ringleader::redis {
namespace {

constexpr int64_t kArgumentsReservedMax = 16;
// Redis also ends the connection for a longer argument.
constexpr int64_t kDiscardedBulkBytesMax = 512 << 20;

absl::Status ProtocolError(absl::string_view cause) {
  return absl::InvalidArgumentError(absl::StrCat("ERR Protocol error: ", cause));
}

// Consumes the text after a backslash in double quotes. `text` is not empty.
char TakeEscape(absl::string_view& text) {
  if (text.size() >= 3 && text[0] == 'x' && absl::ascii_isxdigit(text[1]) &&
      absl::ascii_isxdigit(text[2])) {
    const char byte = absl::HexStringToBytes(text.substr(1, 2))[0];
    text.remove_prefix(3);
    return byte;
  }
  const char letter = text[0];
  text.remove_prefix(1);
  const size_t known = absl::string_view("nrtba").find(letter);
  return known == absl::string_view::npos ? letter : "\n\r\t\b\a"[known];
}

// Consumes one word of an inline command. Returns nothing if its quotes are unbalanced.
std::optional<std::string> TakeWord(absl::string_view& text) {
  std::string word;
  char quote = 0;
  while (!text.empty() && (quote != 0 || !absl::ascii_isspace(text[0]))) {
    const char next = text[0];
    text.remove_prefix(1);
    if (quote == 0 && (next == '"' || next == '\'')) {
      quote = next;
    } else if (quote != 0 && next == quote) {
      if (!text.empty() && !absl::ascii_isspace(text[0])) return std::nullopt;
      return word;
    } else if (next == '\\' && quote == '"' && !text.empty()) {
      word.push_back(TakeEscape(text));
    } else if (next == '\\' && quote == '\'' && absl::ConsumePrefix(&text, "'")) {
      word.push_back('\'');
    } else {
      word.push_back(next);
    }
  }
  if (quote != 0) return std::nullopt;
  return word;
}

absl::StatusOr<Arguments> SplitInline(absl::string_view line) {
  Arguments words;
  while (!(line = absl::StripLeadingAsciiWhitespace(line)).empty()) {
    std::optional<std::string> word = TakeWord(line);
    if (!word.has_value()) return ProtocolError("unbalanced quotes in request");
    words.push_back(*std::move(word));
  }
  return words;
}

}  // namespace

size_t BytesOf(const Arguments& arguments) {
  size_t bytes = 0;
  for (const std::string& argument : arguments) bytes += argument.size() + kArgumentOverheadBytes;
  return bytes;
}

absl::Status RequestParser::TooLarge() const {
  return ProtocolError(absl::StrCat("a request may have at most ", request_bytes_max_, " bytes"));
}

bool RequestParser::Fits(size_t bytes) const {
  if (bytes <= request_bytes_max_) return true;
  return bytes <= delete_bytes_max_ && !arguments_.empty() &&
         (absl::EqualsIgnoreCase(arguments_[0], "del") ||
          absl::EqualsIgnoreCase(arguments_[0], "unlink"));
}

absl::StatusOr<Arguments> RequestParser::Next(absl::string_view& input) {
  while (!input.empty()) {
    if (bulk_bytes_left_ > 0) {
      RETURN_IF_ERROR(TakeBulk(input));
    } else {
      const size_t end = input.find('\n');
      absl::string_view line = input.substr(0, end);
      if (line_.size() + line.size() > std::min(kLineBytesMax, request_bytes_max_))
        return ProtocolError("too big inline request");
      input.remove_prefix(std::min(input.size(), line.size() + 1));
      if (end == absl::string_view::npos || !line_.empty())
        line = line_.append(line.data(), line.size());
      if (end == absl::string_view::npos) break;
      const absl::Status taken = TakeLine(absl::StripSuffix(line, "\r"));
      line_.clear();
      RETURN_IF_ERROR(taken);
    }
    if (arguments_left_ == 0) is_discarding_ = false;
    if (arguments_left_ == 0 && !arguments_.empty()) {
      request_bytes_ = 0;
      return std::exchange(arguments_, {});
    }
  }
  return Arguments();
}

absl::Status RequestParser::TakeLine(absl::string_view line) {
  if (arguments_left_ > 0) {
    if (!absl::ConsumePrefix(&line, "$"))
      return ProtocolError(absl::StrCat("expected '$', got '", line.substr(0, 1), "'"));
    const std::optional<int64_t> length = ParseInteger(line);
    if (!length.has_value() || *length < 0) return ProtocolError("invalid bulk length");
    if (*length > kDiscardedBulkBytesMax) return TooLarge();
    bulk_bytes_left_ = static_cast<size_t>(*length) + 2;
    if (is_discarding_) return absl::OkStatus();
    request_bytes_ += kArgumentOverheadBytes;
    if (!Fits(request_bytes_ + static_cast<size_t>(*length))) {
      is_discarding_ = true;
      arguments_ = Arguments();
      request_bytes_ = 0;
      return absl::OutOfRangeError(TooLarge().message());
    }
    arguments_.emplace_back();
  } else if (absl::ConsumePrefix(&line, "*")) {
    const std::optional<int64_t> count = ParseInteger(line);
    if (!count.has_value() || *count > INT32_MAX) return ProtocolError("invalid multibulk length");
    arguments_left_ = std::max<int64_t>(*count, 0);
    if (static_cast<size_t>(arguments_left_) * kArgumentOverheadBytes >
        std::max(request_bytes_max_, delete_bytes_max_))
      return TooLarge();
    arguments_.reserve(std::min(arguments_left_, kArgumentsReservedMax));
  } else {
    ASSIGN_OR_RETURN(arguments_, SplitInline(line));
    if (BytesOf(arguments_) > request_bytes_max_) return TooLarge();
  }
  return absl::OkStatus();
}

absl::Status RequestParser::TakeBulk(absl::string_view& input) {
  if (bulk_bytes_left_ > 2) {
    const size_t taken = std::min(input.size(), bulk_bytes_left_ - 2);
    if (!is_discarding_) {
      arguments_.back().append(input.data(), taken);
      request_bytes_ += taken;
    }
    input.remove_prefix(taken);
    bulk_bytes_left_ -= taken;
  }
  for (; bulk_bytes_left_ > 0 && !input.empty(); input.remove_prefix(1)) {
    if (input[0] != (bulk_bytes_left_-- == 2 ? '\r' : '\n'))
      return ProtocolError("a bulk string does not end where its length says");
  }
  if (bulk_bytes_left_ == 0) --arguments_left_;
  return absl::OkStatus();
}

}  // namespace ringleader::redis
