// Pattern is a string of a policy, with the wildcards * and ? and variables such as
// ${aws:username}. The value of a variable is always literal. A pattern matches nothing if one of
// its variables has no value and no default. Immutable and thread-safe.
#ifndef RINGLEADER_ACCESS_POLICY_PATTERN_H_
#define RINGLEADER_ACCESS_POLICY_PATTERN_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "access/policy/context.h"

namespace ringleader::policy {

struct PatternSyntax {
  bool has_wildcards = false;
  bool has_variables = false;
  bool ignores_case = false;  // of ASCII letters
};

class Pattern {
 public:
  // Adds the keys of the pattern's variables to `used`. An unknown variable is INVALID_ARGUMENT.
  static absl::StatusOr<Pattern> Parse(absl::string_view text, const PatternSyntax& syntax,
                                       KeySet* used);

  // Takes time proportional to the product of both lengths at worst.
  bool Matches(absl::string_view text, const Context& context) const;
  // Returns whether it matches some text that begins with `prefix`.
  bool MatchesSome(absl::string_view prefix, const Context& context) const;
  // Returns true only if it matches every text that begins with `prefix`.
  bool MatchesAll(absl::string_view prefix, const Context& context) const;

  bool has_variables() const { return !variables_.empty(); }

 private:
  struct Variable {
    KeyName key;
    std::optional<std::string> fallback;
  };

  absl::Status AddVariable(absl::string_view text, KeySet* used);
  bool Match(absl::string_view text, const Context& context, bool is_prefix) const;

  std::u16string symbols_;           // bytes, wildcards and variables
  std::vector<Variable> variables_;  // in the order of their symbols
  bool ignores_case_ = false;
};

}  // namespace ringleader::policy

#endif  // RINGLEADER_ACCESS_POLICY_PATTERN_H_
