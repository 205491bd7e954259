#include "model/partiql/token_reader.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "model/error.h"
#include "model/item_codec.h"
#include "model/partiql/statement_error.h"

namespace ringleader::model::partiql {
namespace {

constexpr size_t kQuotedTokenBytesMax = 40;
constexpr absl::string_view kNotWellFormed = "Statement wasn't well formed, can't be processed: ";

bool IsDecimalDigit(char c) { return absl::ascii_isdigit(static_cast<unsigned char>(c)); }

bool IsNameCharacter(char c) {
  const auto byte = static_cast<unsigned char>(c);
  return absl::ascii_isalnum(byte) || c == '_' || c == '$' || byte >= 0x80;
}

}  // namespace

bool TokenReader::SkipSpace() {
  while (end_ < text_.size()) {
    const absl::string_view rest = text_.substr(end_);
    if (absl::ascii_isspace(static_cast<unsigned char>(rest.front()))) {
      ++end_;
    } else if (absl::StartsWith(rest, "--")) {
      end_ += std::min(rest.find_first_of("\r\n"), rest.size());
    } else if (absl::StartsWith(rest, "/*")) {
      const size_t close = rest.find("*/", 2);
      if (close == absl::string_view::npos) return false;
      end_ += close + 2;
    } else {
      break;
    }
  }
  return true;
}

// A quote is escaped by doubling it.
TokenReader::Kind TokenReader::ScanQuoted(char quote) {
  do {
    const size_t close = text_.find(quote, end_ + 1);
    if (close == absl::string_view::npos) {
      end_ = text_.size();
      return Kind::kUnclosed;
    }
    end_ = close + 1;
  } while (At(end_) == quote);
  return quote == '"' ? Kind::kQuotedName : Kind::kString;
}

void TokenReader::ScanNumber() {
  while (IsDecimalDigit(At(end_))) ++end_;
  if (At(end_) == '.') ++end_;
  while (IsDecimalDigit(At(end_))) ++end_;
  if (At(end_) != 'e' && At(end_) != 'E') return;
  const size_t digits = end_ + (At(end_ + 1) == '+' || At(end_ + 1) == '-' ? 2 : 1);
  if (!IsDecimalDigit(At(digits))) return;
  end_ = digits;
  while (IsDecimalDigit(At(end_))) ++end_;
}

void TokenReader::Advance() {
  const bool is_closed = SkipSpace();
  for (; begin_ < end_; ++begin_) {
    if ((text_[begin_] & 0xc0) != 0x80) ++column_;
    if (text_[begin_] != '\n') continue;
    ++line_;
    column_ = 1;
  }
  const char first = At(end_);
  if (!is_closed) {
    kind_ = Kind::kUnclosed;
    end_ = text_.size();
  } else if (end_ == text_.size()) {
    kind_ = Kind::kEnd;
  } else if (first == '"' || first == '\'') {
    kind_ = ScanQuoted(first);
  } else if (IsDecimalDigit(first) || (first == '.' && IsDecimalDigit(At(end_ + 1)))) {
    kind_ = Kind::kNumber;
    ScanNumber();
  } else if (IsNameCharacter(first)) {
    kind_ = Kind::kWord;
    while (IsNameCharacter(At(end_))) ++end_;
  } else {
    kind_ = Kind::kSymbol;
    const absl::string_view pair = text_.substr(end_, 2);
    const bool is_pair = pair == "<>" || pair == "!=" || pair == "<=" || pair == ">=" ||
                         pair == "<<" || pair == ">>";
    end_ += is_pair ? 2 : 1;
  }
}

bool TokenReader::Is(absl::string_view spelling) const {
  return (kind_ == Kind::kWord || kind_ == Kind::kSymbol) &&
         absl::EqualsIgnoreCase(token(), spelling);
}

bool TokenReader::Accept(absl::string_view spelling) {
  if (!Is(spelling)) return false;
  Advance();
  return true;
}

absl::Status TokenReader::Expect(absl::string_view spelling) {
  return Accept(spelling) ? absl::OkStatus() : Expected(spelling);
}

std::string TokenReader::Take() {
  const absl::string_view taken = token();
  const bool is_quoted = kind_ == Kind::kString || kind_ == Kind::kQuotedName;
  Advance();
  if (!is_quoted) return std::string(taken);
  const absl::string_view quote = taken.substr(0, 1);
  return absl::StrReplaceAll(taken.substr(1, taken.size() - 2),
                             {{absl::StrCat(quote, quote), quote}});
}

std::string TokenReader::Explanation(absl::string_view wanted) const {
  std::string found = Readable(token().substr(0, kQuotedTokenBytesMax));
  if (kind_ == Kind::kEnd) found = "the end of the statement";
  if (kind_ == Kind::kUnclosed) found = "a quote or comment that is not closed";
  return absl::StrCat("Expected ", wanted, " at position ", begin_ + 1, ", found ", found);
}

absl::Status TokenReader::Expected(absl::string_view wanted) const {
  if (kind_ == Kind::kUnclosed || Is("#")) return Unexpected("", wanted);
  return ValidationError(absl::StrCat(kNotWellFormed, Explanation(wanted)));
}

// DynamoDB gives no detail for text that it cannot divide into tokens.
absl::Status TokenReader::Unexpected(absl::string_view detail, absl::string_view wanted) const {
  const bool is_token = kind_ != Kind::kUnclosed && !Is("#");
  return StatementError(absl::StrCat(kNotWellFormed, is_token ? detail : ""), Explanation(wanted));
}

std::string TokenReader::Place() const {
  return absl::StrCat(line_, ":", column_, ":", end_ - begin_);
}

std::optional<size_t> FirstStatementLength(absl::string_view script) {
  for (TokenReader tokens(script); tokens.kind() != TokenReader::Kind::kEnd; tokens.Take()) {
    if (tokens.Is(";")) return tokens.end();
  }
  return std::nullopt;
}

bool IsBlank(absl::string_view text) {
  TokenReader tokens(text);
  while (tokens.Is(";")) tokens.Take();
  return tokens.kind() == TokenReader::Kind::kEnd;
}

}  // namespace ringleader::model::partiql
