#include "access/policy/pattern.h"

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"

namespace ringleader::policy {
namespace {

// Lower symbols are bytes.
constexpr char16_t kAnyText = 256;
constexpr char16_t kAnyCharacter = 257;
constexpr char16_t kFirstVariable = 258;

char16_t SymbolOf(char byte, bool ignores_case) {
  return static_cast<unsigned char>(ignores_case ? absl::ascii_tolower(byte) : byte);
}

absl::StatusOr<char16_t> VariableNamed(absl::string_view name, KeySet* used) {
  if (name == "*" || name == "?" || name == "$") return SymbolOf(name.front(), false);
  const std::optional<Key> key = KeyNamed(name);
  if (key != Key::kUserName && key != Key::kUserId && key != Key::kPrincipalAccount &&
      key != Key::kPrincipalArn && key != Key::kPrincipalType && key != Key::kSourceIp) {
    return absl::InvalidArgumentError(absl::StrCat(
        "The policy variable ${", name, "} is not supported. Use aws:username, aws:userid, ",
        "aws:PrincipalAccount, aws:PrincipalArn, aws:PrincipalType or aws:SourceIp."));
  }
  used->Add(*key);
  return static_cast<char16_t>(kFirstVariable + static_cast<int>(*key));
}

size_t NextCharacter(absl::string_view text, size_t at) {
  do {
    ++at;
  } while (at < text.size() && (static_cast<unsigned char>(text[at]) & 0xC0) == 0x80);
  return at;
}

// After a mismatch only the latest * takes more text: an earlier one could not do better.
bool MatchSymbols(const std::u16string& symbols, absl::string_view text, bool ignores_case) {
  size_t symbol = 0;
  size_t at = 0;
  size_t after_star = 0;  // 0: no * was passed
  size_t star_end = 0;
  while (at < text.size()) {
    const bool has_symbol = symbol < symbols.size();
    if (has_symbol && symbols[symbol] == kAnyText) {
      after_star = ++symbol;
      star_end = at;
    } else if (has_symbol && symbols[symbol] == kAnyCharacter) {
      ++symbol;
      at = NextCharacter(text, at);
    } else if (has_symbol && symbols[symbol] == SymbolOf(text[at], ignores_case)) {
      ++symbol;
      ++at;
    } else if (after_star == 0) {
      return false;
    } else {
      symbol = after_star;
      at = star_end = NextCharacter(text, star_end);
    }
  }
  return symbols.find_first_not_of(kAnyText, symbol) == std::u16string::npos;
}

}  // namespace

absl::StatusOr<Pattern> Pattern::Parse(absl::string_view text, const PatternSyntax& syntax,
                                       KeySet* used) {
  Pattern pattern;
  pattern.ignores_case_ = syntax.ignores_case;
  for (size_t at = 0; at < text.size(); ++at) {
    if (syntax.has_variables && absl::StartsWith(text.substr(at), "${")) {
      const size_t end = text.find('}', at);
      if (end == absl::string_view::npos) {
        return absl::InvalidArgumentError(absl::StrCat("A variable in ", text, " has no '}'."));
      }
      ASSIGN_OR_RETURN(const char16_t symbol,
                       VariableNamed(text.substr(at + 2, end - at - 2), used));
      pattern.symbols_.push_back(symbol);
      pattern.has_variables_ |= symbol >= kFirstVariable;
      at = end;
    } else if (syntax.has_wildcards && (text[at] == '*' || text[at] == '?')) {
      pattern.symbols_.push_back(text[at] == '*' ? kAnyText : kAnyCharacter);
    } else {
      pattern.symbols_.push_back(SymbolOf(text[at], syntax.ignores_case));
    }
  }
  return pattern;
}

bool Pattern::Matches(absl::string_view text, const Context& context) const {
  if (!has_variables_) return MatchSymbols(symbols_, text, ignores_case_);
  std::u16string expanded;
  for (const char16_t symbol : symbols_) {
    if (symbol < kFirstVariable) {
      expanded.push_back(symbol);
      continue;
    }
    const Values* values = context.Find(static_cast<Key>(symbol - kFirstVariable));
    if (values == nullptr || values->list.size() != 1) return false;
    for (const char byte : values->list.front()) expanded.push_back(SymbolOf(byte, ignores_case_));
  }
  return MatchSymbols(expanded, text, ignores_case_);
}

}  // namespace ringleader::policy
