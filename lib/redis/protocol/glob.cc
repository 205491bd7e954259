#include "redis/protocol/glob.h"

#include <algorithm>

#include "absl/strings/strip.h"

namespace ringleader::redis {
namespace {

// Consumes a character class, after its opening bracket.
bool MatchesClass(absl::string_view& pattern, unsigned char byte) {
  const bool is_negated = absl::ConsumePrefix(&pattern, "^");
  bool matches = false;
  while (!pattern.empty() && !absl::ConsumePrefix(&pattern, "]")) {
    const bool is_escaped = pattern.size() >= 2 && absl::ConsumePrefix(&pattern, "\\");
    const bool is_range = !is_escaped && pattern.size() >= 3 && pattern[1] == '-';
    const auto from = static_cast<unsigned char>(pattern[0]);
    const auto to = static_cast<unsigned char>(pattern[is_range ? 2 : 0]);
    matches |= std::min(from, to) <= byte && byte <= std::max(from, to);
    pattern.remove_prefix(is_range ? 3 : 1);
  }
  return matches != is_negated;
}

// Consumes the element of `pattern` that stands for one byte.
bool MatchesByte(absl::string_view& pattern, char byte) {
  if (pattern.empty()) return false;
  if (absl::ConsumePrefix(&pattern, "?")) return true;
  if (absl::ConsumePrefix(&pattern, "[")) return MatchesClass(pattern, byte);
  if (pattern.size() >= 2) absl::ConsumePrefix(&pattern, "\\");
  return absl::ConsumePrefix(&pattern, absl::string_view(&byte, 1));
}

}  // namespace

// After a mismatch only the last star has to take one more byte, so nothing recurses.
bool MatchesGlob(absl::string_view pattern, absl::string_view text) {
  bool has_star = false;
  absl::string_view pattern_after_star;
  absl::string_view text_after_star;
  while (!text.empty()) {
    if (absl::ConsumePrefix(&pattern, "*")) {
      if (pattern.empty()) return true;
      has_star = true;
      pattern_after_star = pattern;
      text_after_star = text;
    } else if (MatchesByte(pattern, text[0])) {
      text.remove_prefix(1);
    } else if (has_star) {
      text_after_star.remove_prefix(1);
      pattern = pattern_after_star;
      text = text_after_star;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('*') == absl::string_view::npos;
}

}  // namespace ringleader::redis
