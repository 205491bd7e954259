// KeyCheck is one entry of a statement's Condition element: an operator, a condition key and the
// values to compare with. The semantics follow the IAM User Guide, "IAM JSON policy elements:
// Condition operators". Immutable and thread-safe.
#ifndef RINGLEADER_ACCESS_POLICY_KEY_CHECK_H_
#define RINGLEADER_ACCESS_POLICY_KEY_CHECK_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "access/policy/context.h"
#include "access/policy/pattern.h"
#include "common/net/allowed_networks.h"
#include "model/decimal.h"

namespace ringleader::policy {

struct ConditionOperator;

// Converts a date in ISO 8601, or in seconds since 1970, to seconds since 1970.
absl::StatusOr<model::Decimal> ParseDate(absl::string_view text);

class KeyCheck {
 public:
  // Adds the keys that the test reads to `used`. Errors are INVALID_ARGUMENT.
  static absl::StatusOr<KeyCheck> Parse(absl::string_view operator_name, absl::string_view key_name,
                                        const std::vector<std::string>& values, bool has_variables,
                                        KeySet* used);

  // Where the result is open to interpretation, the test holds in a Deny and fails in an Allow.
  bool Holds(const Context& context, bool is_in_deny) const;

  const KeyName& key() const { return key_; }
  // Returns the key as the policy spells it.
  const std::string& key_name() const { return key_name_; }

 private:
  enum class Quantifier : uint8_t { kNone, kForAllValues, kForAnyValue };

  absl::Status AddValue(absl::string_view value, bool has_variables, KeySet* used);
  bool MatchesAny(absl::string_view value, const Context& context) const;
  bool HoldsForPrefix(absl::string_view prefix, const Context& context, bool is_in_deny) const;

  const ConditionOperator* operator_ = nullptr;
  Quantifier quantifier_ = Quantifier::kNone;
  bool if_exists_ = false;
  KeyName key_ = Key::kCurrentTime;
  std::string key_name_;
  // The operator's type selects one of these.
  std::vector<Pattern> patterns_;
  std::vector<model::Decimal> numbers_;
  std::vector<AllowedNetworks> networks_;
};

}  // namespace ringleader::policy

#endif  // RINGLEADER_ACCESS_POLICY_KEY_CHECK_H_
