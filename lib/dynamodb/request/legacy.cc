#include "dynamodb/request/legacy.h"

#include <algorithm>
#include <array>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/substitute.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "model/item.h"

namespace ringleader::dynamodb {
namespace {

using model::AttributeValue;

constexpr int kOneOrMore = -1;
// No expression of kExpressionBytesMax can hold more attributes or operands than this.
constexpr size_t kLegacyEntriesMax = 1024;

enum class Operands : uint8_t { kAny, kKeyTypes, kBytes, kNoCollection };

struct Comparator {
  absl::string_view name;
  absl::string_view form;  // $0 is the attribute, $1 the operands
  int operand_count;
  Operands operands;
  bool is_indexable;
};

constexpr std::array<Comparator, 13> kComparators = {{
    {"EQ", "$0=$1", 1, Operands::kAny, true},
    {"NE", "$0<>$1", 1, Operands::kAny, false},
    {"LE", "$0<=$1", 1, Operands::kKeyTypes, true},
    {"LT", "$0<$1", 1, Operands::kKeyTypes, true},
    {"GE", "$0>=$1", 1, Operands::kKeyTypes, true},
    {"GT", "$0>$1", 1, Operands::kKeyTypes, true},
    {"NOT_NULL", "attribute_exists($0)", 0, Operands::kAny, false},
    {"NULL", "attribute_not_exists($0)", 0, Operands::kAny, false},
    {"CONTAINS", "contains($0,$1)", 1, Operands::kNoCollection, false},
    {"NOT_CONTAINS", "(attribute_exists($0) AND NOT contains($0,$1))", 1, Operands::kNoCollection,
     false},
    {"BEGINS_WITH", "begins_with($0,$1)", 1, Operands::kBytes, true},
    {"IN", "$0 IN($1)", kOneOrMore, Operands::kKeyTypes, false},
    {"BETWEEN", "$0 BETWEEN $1", 2, Operands::kKeyTypes, true},
}};

// The shape of the request has checked the name.
const Comparator& ComparatorOf(const Field& entry) {
  const auto* found = std::find_if(kComparators.begin(), kComparators.end(), [&](const auto& each) {
    return each.name == entry["ComparisonOperator"].text;
  });
  CHECK(found != kComparators.end());
  return *found;
}

bool Allows(Operands operands, const AttributeValue& value) {
  switch (operands) {
    case Operands::kKeyTypes:
      return value.is_string() || value.is_binary() || value.is_number();
    case Operands::kBytes:
      return value.is_string() || value.is_binary();
    case Operands::kNoCollection:
      return !value.is_set() && !value.is_container();
    case Operands::kAny:
      break;
  }
  return true;
}

absl::Status CheckOperands(const Comparator& comparator,
                           const std::vector<const AttributeValue*>& values) {
  if (comparator.operand_count == kOneOrMore
          ? values.empty() || values.size() > kLegacyEntriesMax
          : values.size() != static_cast<size_t>(comparator.operand_count)) {
    return InvalidParameter(absl::StrCat("Invalid number of argument(s) for the ", comparator.name,
                                         " ComparisonOperator"));
  }
  for (const AttributeValue* value : values) {
    if (!Allows(comparator.operands, *value)) {
      return InvalidParameter(absl::StrCat("ComparisonOperator ", comparator.name,
                                           " is not valid for ", model::TypeName(value->type()),
                                           " AttributeValue type"));
    }
    if (value->type() != values.front()->type()) {
      return InvalidParameter("AttributeValues inside AttributeValueList must be of same type");
    }
  }
  if (comparator.name != "BETWEEN") return absl::OkStatus();
  const AttributeValue& low = *values[0];
  const AttributeValue& high = *values[1];
  if (low.is_number() ? high.number() < low.number() : high.bytes() < low.bytes()) {
    return ValidationError(
        "The BETWEEN condition was provided a range where the lower bound is greater than the "
        "upper bound");
  }
  return absl::OkStatus();
}

absl::Status CheckAttributeNames(const Field& parameter) {
  if (parameter.children.size() > kLegacyEntriesMax) {
    return InvalidParameter(
        absl::StrCat(parameter.name, " has more than ", kLegacyEntriesMax, " attributes"));
  }
  for (const Field& entry : parameter.children) {
    const bool is_list = parameter.shape->kind == Shape::Kind::kList;
    RETURN_IF_ERROR(model::ValidateAttributeName(is_list ? entry.text : entry.name));
  }
  return absl::OkStatus();
}

// Returns a short placeholder, because the length of an expression is limited.
std::string PlaceholderText(char prefix, size_t number) {
  constexpr absl::string_view kDigits =
      "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
  std::string text(1, prefix);
  do {
    text.push_back(kDigits[number % kDigits.size()]);
    number /= kDigits.size();
  } while (number != 0);
  return text;
}

void AddToClause(absl::string_view keyword, absl::string_view action, std::string& clause) {
  absl::StrAppend(&clause, clause.empty() ? keyword : ",", action);
}

}  // namespace

std::string LegacyTranslator::NameFor(const std::string& attribute) {
  auto& names = substitutions_.names;
  const auto given_end = names.begin() + static_cast<ptrdiff_t>(given_names_);
  std::string placeholder;
  do {
    placeholder = PlaceholderText('#', next_name_++);
  } while (std::any_of(names.begin(), given_end,
                       [&](const auto& name) { return name.first == placeholder; }));
  names.emplace_back(placeholder, attribute);
  return placeholder;
}

std::string LegacyTranslator::ValueFor(const AttributeValue& value) {
  std::string placeholder;
  do {
    placeholder = PlaceholderText(':', next_value_++);
  } while (substitutions_.values.Find(placeholder) != nullptr);
  substitutions_.values.Set(placeholder, value);
  return placeholder;
}

absl::StatusOr<std::string> LegacyTranslator::Comparison(const Field& entry) {
  const Comparator& comparator = ComparatorOf(entry);
  std::vector<const AttributeValue*> values;
  if (entry["Value"]) values.push_back(&entry["Value"].value);
  for (const Field& operand : entry["AttributeValueList"].children)
    values.push_back(&operand.value);
  RETURN_IF_ERROR(CheckOperands(comparator, values));
  std::string operands;
  for (const AttributeValue* value : values) {
    if (!operands.empty()) operands += comparator.name == "IN" ? "," : " AND ";
    operands += ValueFor(*value);
  }
  return absl::Substitute(comparator.form, NameFor(entry.name), operands);
}

absl::StatusOr<std::string> LegacyTranslator::Expectation(const Field& entry) {
  const auto refuse = [&](absl::string_view problem) {
    return InvalidParameter(absl::StrCat(problem, " for Attribute: ", entry.name));
  };
  const Field& exists = entry["Exists"];
  const Field& value = entry["Value"];
  if (entry["AttributeValueList"] && value)
    return refuse("Value and AttributeValueList cannot be used together");
  if (entry["ComparisonOperator"]) {
    if (exists) return refuse("Exists and ComparisonOperator cannot be used together");
    if (ComparatorOf(entry).operand_count != 0 && !value && !entry["AttributeValueList"]) {
      return refuse(
          absl::StrCat("Value or AttributeValueList must be used with ComparisonOperator: ",
                       entry["ComparisonOperator"].text));
    }
    return Comparison(entry);
  }
  if (entry["AttributeValueList"])
    return refuse("AttributeValueList can only be used with a ComparisonOperator");
  if (exists && !exists.flag) {
    if (value) return refuse("Value cannot be used when Exists is false");
    return absl::StrCat("attribute_not_exists(", NameFor(entry.name), ")");
  }
  if (!value)
    return refuse(absl::StrCat("Value must be provided when Exists is ", exists ? "true" : "null"));
  return absl::StrCat(NameFor(entry.name), "=", ValueFor(value.value));
}

absl::StatusOr<std::string> LegacyTranslator::Condition(const Field& conditions,
                                                        const Field& joiner) {
  if (joiner && conditions.children.empty()) {
    return ValidationError("ConditionalOperator cannot be used without Filter or Expected");
  }
  RETURN_IF_ERROR(CheckAttributeNames(conditions));
  std::vector<std::string> terms;
  for (const Field& entry : conditions.children) {
    ASSIGN_OR_RETURN(terms.emplace_back(),
                     conditions.name == "Expected" ? Expectation(entry) : Comparison(entry));
  }
  return absl::StrJoin(terms, joiner.text == "OR" ? " OR " : " AND ");
}

absl::StatusOr<std::string> LegacyTranslator::KeyCondition(const Field& conditions) {
  ASSIGN_OR_RETURN(std::string text, Condition(conditions, Field()));
  if (text.empty()) return ValidationError("Conditions can be of length 1 or 2 only");
  for (const Field& entry : conditions.children) {
    if (!ComparatorOf(entry).is_indexable) {
      return ValidationError("Attempted conditional constraint is not an indexable operation");
    }
  }
  return text;
}

absl::StatusOr<std::string> LegacyTranslator::Update(const Field& updates) {
  RETURN_IF_ERROR(CheckAttributeNames(updates));
  std::string set, remove, add, subtract;
  for (const Field& entry : updates.children) {
    const std::string& action = entry["Action"].text;
    const std::string name = NameFor(entry.name);
    if (!entry["Value"]) {
      if (action != "DELETE")
        return InvalidParameter(
            "Only DELETE action is allowed when no attribute value is specified");
      AddToClause(" REMOVE ", name, remove);
      continue;
    }
    const AttributeValue& value = entry["Value"].value;
    const absl::string_view type = model::TypeName(value.type());
    const std::string operand = ValueFor(value);
    if (action == "DELETE") {
      if (!value.is_set()) {
        return InvalidParameter(
            absl::StrCat("DELETE action with value is not supported for the type ", type));
      }
      AddToClause(" DELETE ", absl::StrCat(name, " ", operand), subtract);
    } else if (action != "ADD") {
      AddToClause(" SET ", absl::StrCat(name, "=", operand), set);
    } else if (value.is_list()) {
      const std::string empty = ValueFor(AttributeValue::FromList({}));
      AddToClause(" SET ",
                  absl::Substitute("$0=list_append(if_not_exists($0,$1),$2)", name, empty, operand),
                  set);
    } else if (value.is_number() || value.is_set()) {
      AddToClause(" ADD ", absl::StrCat(name, " ", operand), add);
    } else {
      return InvalidParameter(absl::StrCat("ADD action is not supported for the type ", type));
    }
  }
  return absl::StrCat(set, remove, add, subtract);
}

absl::StatusOr<std::string> LegacyTranslator::Projection(const Field& attributes) {
  RETURN_IF_ERROR(CheckAttributeNames(attributes));
  absl::flat_hash_set<absl::string_view> seen;
  std::string text;
  for (const Field& attribute : attributes.children) {
    if (!seen.insert(attribute.text).second) {
      return InvalidParameter(absl::StrCat("Duplicate value in attribute name: ", attribute.text));
    }
    AddToClause("", NameFor(attribute.text), text);
  }
  return text;
}

}  // namespace ringleader::dynamodb
