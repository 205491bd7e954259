#include "access/policy/pattern.h"

#include <algorithm>
#include <array>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"

namespace ringleader::policy {
namespace {

// Lower symbols are bytes.
constexpr char16_t kAnyText = 256;
constexpr char16_t kAnyCharacter = 257;
constexpr char16_t kVariable = 258;

char16_t SymbolOf(char byte, bool ignores_case) {
  return static_cast<unsigned char>(ignores_case ? absl::ascii_tolower(byte) : byte);
}

// Keys that may have several values, or "all", cannot be variables.
bool MayBeVariable(Key key) {
  constexpr std::array kAllowed = {Key::kUserName,     Key::kUserId,        Key::kPrincipalAccount,
                                   Key::kPrincipalArn, Key::kPrincipalType, Key::kSourceIp,
                                   Key::kPrincipalTag, Key::kRequestTag,    Key::kResourceTag,
                                   Key::kSessionClaim, Key::kTokenClaim,    Key::kResourceAccount};
  return std::ranges::find(kAllowed, key) != kAllowed.end();
}

size_t NextCharacter(absl::string_view text, size_t at) {
  do {
    ++at;
  } while (at < text.size() && (static_cast<unsigned char>(text[at]) & 0xC0) == 0x80);
  return at;
}

// After a mismatch only the latest * takes more text: an earlier one could not do better.
bool MatchSymbols(const std::u16string& symbols, absl::string_view text, bool ignores_case,
                  bool is_prefix) {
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
  return is_prefix || symbols.find_first_not_of(kAnyText, symbol) == std::u16string::npos;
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
      RETURN_IF_ERROR(pattern.AddVariable(text.substr(at + 2, end - at - 2), used));
      at = end;
    } else if (syntax.has_wildcards && (text[at] == '*' || text[at] == '?')) {
      pattern.symbols_.push_back(text[at] == '*' ? kAnyText : kAnyCharacter);
    } else {
      pattern.symbols_.push_back(SymbolOf(text[at], syntax.ignores_case));
    }
  }
  return pattern;
}

// The text is NAME, or NAME, 'DEFAULT'.
absl::Status Pattern::AddVariable(absl::string_view text, KeySet* used) {
  if (text == "*" || text == "?" || text == "$") {
    symbols_.push_back(SymbolOf(text.front(), false));
    return absl::OkStatus();
  }
  const size_t comma = text.find(',');
  const std::optional<KeyName> key = KeyName::Parse(text.substr(0, comma));
  absl::string_view fallback = absl::StripAsciiWhitespace(text.substr(comma + 1));
  const bool has_fallback = comma != absl::string_view::npos && key.has_value() &&
                            !key->member.empty() && absl::ConsumePrefix(&fallback, "'") &&
                            absl::ConsumeSuffix(&fallback, "'");
  if (!key.has_value() || !MayBeVariable(key->key) ||
      has_fallback != (comma != absl::string_view::npos)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "The policy variable ${", text, "} is not supported. Use aws:username, aws:userid, ",
        "aws:PrincipalAccount, aws:PrincipalArn, aws:PrincipalType, aws:SourceIp, a tag or a ",
        "claim. Only tags and claims may have a default."));
  }
  used->Add(*key);
  symbols_.push_back(kVariable);
  variables_.push_back({*key, has_fallback ? std::optional(std::string(fallback)) : std::nullopt});
  return absl::OkStatus();
}

bool Pattern::Match(absl::string_view text, const Context& context, bool is_prefix) const {
  if (variables_.empty()) return MatchSymbols(symbols_, text, ignores_case_, is_prefix);
  std::u16string expanded;
  auto variable = variables_.begin();
  for (const char16_t symbol : symbols_) {
    if (symbol != kVariable) {
      expanded.push_back(symbol);
      continue;
    }
    const auto& [key, fallback] = *variable++;
    const Values* values = context.Find(key);
    if (values == nullptr ? !fallback.has_value() : values->list.size() != 1) return false;
    for (const char byte : values == nullptr ? *fallback : values->list.front()) {
      expanded.push_back(SymbolOf(byte, ignores_case_));
    }
  }
  return MatchSymbols(expanded, text, ignores_case_, is_prefix);
}

bool Pattern::Matches(absl::string_view text, const Context& context) const {
  return Match(text, context, /*is_prefix=*/false);
}

bool Pattern::MatchesSome(absl::string_view prefix, const Context& context) const {
  return Match(prefix, context, /*is_prefix=*/true);
}

bool Pattern::MatchesAll(absl::string_view prefix, const Context& context) const {
  return symbols_.ends_with(kAnyText) && Matches(prefix, context);
}

}  // namespace ringleader::policy
