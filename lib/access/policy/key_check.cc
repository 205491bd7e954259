#include "access/policy/key_check.h"

#include <algorithm>
#include <array>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "common/base/status.h"

namespace ringleader::policy {

struct ConditionOperator {
  enum Type : uint8_t { kExact, kFolded, kLike, kNumber, kDate, kBool, kAddress, kNull };
  enum Order : uint8_t { kLess = 1, kEqual = 2, kGreater = 4 };

  absl::string_view name;
  Type type;
  bool is_negated = false;
  int orders = kEqual;  // that match, for numbers and dates
};

namespace {

using Op = ConditionOperator;

constexpr auto kOperators = std::to_array<Op>({
    {"StringEquals", Op::kExact},
    {"StringNotEquals", Op::kExact, true},
    {"StringEqualsIgnoreCase", Op::kFolded},
    {"StringNotEqualsIgnoreCase", Op::kFolded, true},
    {"StringLike", Op::kLike},
    {"StringNotLike", Op::kLike, true},
    {"ArnEquals", Op::kLike},
    {"ArnNotEquals", Op::kLike, true},
    {"ArnLike", Op::kLike},
    {"ArnNotLike", Op::kLike, true},
    {"BinaryEquals", Op::kExact},
    {"NumericEquals", Op::kNumber},
    {"NumericNotEquals", Op::kNumber, true},
    {"NumericLessThan", Op::kNumber, false, Op::kLess},
    {"NumericLessThanEquals", Op::kNumber, false, Op::kLess | Op::kEqual},
    {"NumericGreaterThan", Op::kNumber, false, Op::kGreater},
    {"NumericGreaterThanEquals", Op::kNumber, false, Op::kGreater | Op::kEqual},
    {"DateEquals", Op::kDate},
    {"DateNotEquals", Op::kDate, true},
    {"DateLessThan", Op::kDate, false, Op::kLess},
    {"DateLessThanEquals", Op::kDate, false, Op::kLess | Op::kEqual},
    {"DateGreaterThan", Op::kDate, false, Op::kGreater},
    {"DateGreaterThanEquals", Op::kDate, false, Op::kGreater | Op::kEqual},
    {"Bool", Op::kBool},
    {"IpAddress", Op::kAddress},
    {"NotIpAddress", Op::kAddress, true},
    {"Null", Op::kNull},
});

}  // namespace

absl::StatusOr<model::Decimal> ParseDate(absl::string_view text) {
  for (const char* format : {"%Y-%m-%dT%H:%M:%E*S%Ez", "%Y-%m-%dT%H:%M%Ez", "%Y-%m-%d"}) {
    absl::Time time;
    if (absl::ParseTime(format, text, &time, nullptr)) {
      return model::Decimal(absl::ToUnixSeconds(time));
    }
  }
  return model::Decimal::Parse(text);
}

absl::StatusOr<KeyCheck> KeyCheck::Parse(absl::string_view operator_name,
                                         absl::string_view key_name,
                                         const std::vector<std::string>& values, bool has_variables,
                                         KeySet* used) {
  KeyCheck test;
  absl::string_view name = operator_name;
  if (absl::ConsumePrefix(&name, "ForAllValues:")) {
    test.quantifier_ = Quantifier::kForAllValues;
  } else if (absl::ConsumePrefix(&name, "ForAnyValue:")) {
    test.quantifier_ = Quantifier::kForAnyValue;
  }
  test.if_exists_ = absl::ConsumeSuffix(&name, "IfExists");
  const auto* found = std::find_if(kOperators.begin(), kOperators.end(),
                                   [name](const Op& each) { return each.name == name; });
  if (found == kOperators.end() || (found->type == Op::kNull && name != operator_name)) {
    return absl::InvalidArgumentError(
        absl::StrCat("The condition operator ", operator_name, " does not exist."));
  }
  test.operator_ = found;
  const std::optional<KeyName> key = KeyName::Parse(key_name);
  if (!key.has_value()) {
    return absl::InvalidArgumentError(absl::StrCat(
        "The condition key ", key_name, " is not supported. The keys are ", KeyNames(), "."));
  }
  test.key_ = *key;
  test.key_name_ = std::string(key_name);
  used->Add(*key);
  for (const std::string& value : values) {
    const absl::Status added = test.AddValue(value, has_variables, used);
    if (added.ok()) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("The value ", value, " does not suit ", operator_name, ": ", added.message()));
  }
  return test;
}

absl::Status KeyCheck::AddValue(absl::string_view value, bool has_variables, KeySet* used) {
  const Op::Type type = operator_->type;
  if (type == Op::kNumber || type == Op::kDate) {
    ASSIGN_OR_RETURN(const model::Decimal number,
                     type == Op::kDate ? ParseDate(value) : model::Decimal::Parse(value));
    numbers_.push_back(number);
  } else if (type == Op::kAddress) {
    ASSIGN_OR_RETURN(const AllowedNetworks network, AllowedNetworks::Parse({std::string(value)}));
    networks_.push_back(network);
  } else {
    const bool is_boolean = type == Op::kBool || type == Op::kNull;
    if (is_boolean && !absl::EqualsIgnoreCase(value, "true") &&
        !absl::EqualsIgnoreCase(value, "false")) {
      return absl::InvalidArgumentError("it must be true or false");
    }
    const PatternSyntax syntax{.has_wildcards = type == Op::kLike,
                               .has_variables = has_variables,
                               .ignores_case = is_boolean || type == Op::kFolded};
    ASSIGN_OR_RETURN(Pattern pattern, Pattern::Parse(value, syntax, used));
    patterns_.push_back(std::move(pattern));
  }
  return absl::OkStatus();
}

bool KeyCheck::MatchesAny(absl::string_view value, const Context& context) const {
  if (!numbers_.empty()) {
    const absl::StatusOr<model::Decimal> given = model::Decimal::Parse(value);
    return given.ok() && std::ranges::any_of(numbers_, [&](const model::Decimal& number) {
             const int order = *given < number    ? Op::kLess
                               : *given == number ? Op::kEqual
                                                  : Op::kGreater;
             return (operator_->orders & order) != 0;
           });
  }
  return std::ranges::any_of(
             networks_, [&](const AllowedNetworks& network) { return network.Allows(value); }) ||
         std::ranges::any_of(
             patterns_, [&](const Pattern& pattern) { return pattern.Matches(value, context); });
}

bool KeyCheck::HoldsForPrefix(absl::string_view prefix, const Context& context,
                              bool is_in_deny) const {
  if (patterns_.empty()) return is_in_deny;
  const bool needs_all = is_in_deny == operator_->is_negated;
  const auto matches = [&](const Pattern& pattern) {
    return needs_all ? pattern.MatchesAll(prefix, context) : pattern.MatchesSome(prefix, context);
  };
  return std::ranges::any_of(patterns_, matches) != operator_->is_negated;
}

bool KeyCheck::Holds(const Context& context, bool is_in_deny) const {
  const Values* values = context.Find(key_);
  if (values != nullptr && values->is_all) return is_in_deny;
  if (operator_->type == Op::kNull)
    return MatchesAny(values == nullptr ? "true" : "false", context);
  if (values == nullptr) {
    if (if_exists_ || quantifier_ == Quantifier::kForAllValues) return true;
    return quantifier_ == Quantifier::kNone && operator_->is_negated;
  }
  const auto passes = [&](const std::string& value) {
    return MatchesAny(value, context) != operator_->is_negated;
  };
  if (!values->prefixes.empty()) {
    const auto holds = [&](const std::string& prefix) {
      return HoldsForPrefix(prefix, context, is_in_deny);
    };
    return is_in_deny ? std::ranges::any_of(values->prefixes, holds) ||
                            std::ranges::any_of(values->list, passes)
                      : std::ranges::all_of(values->prefixes, holds) &&
                            std::ranges::all_of(values->list, passes);
  }
  const bool needs_all =
      quantifier_ == Quantifier::kNone ? !is_in_deny : quantifier_ == Quantifier::kForAllValues;
  return needs_all ? std::ranges::all_of(values->list, passes)
                   : std::ranges::any_of(values->list, passes);
}

}  // namespace ringleader::policy
