#include "model/partiql/key_values.h"

#include <algorithm>

#include "common/base/status.h"
#include "model/error.h"

namespace ringleader::model::partiql {
namespace {

using ValueList = std::vector<const AttributeValue*>;

// Both values have the same key type.
bool IsKeyBelow(const AttributeValue* a, const AttributeValue* b) {
  return a->is_number() ? a->number() < b->number() : a->bytes() < b->bytes();
}

// Returns the operands after the first, if the first is the attribute and the others are values.
ValueList ValuesAfter(const KeyAttribute& attribute, const Term& term) {
  if (term.operands.empty() || !term.operands.front().IsAttribute(attribute.name)) return {};
  ValueList values;
  for (size_t i = 1; i < term.operands.size(); ++i) {
    const std::optional<AttributeValue>& value = term.operands[i].value;
    if (!value.has_value()) return {};
    values.push_back(&*value);
  }
  return values;
}

// Returns the value that a term of two operands compares the attribute with, or null.
const AttributeValue* ComparedValue(const Term& term, const KeyAttribute& attribute) {
  if (term.operands.size() != 2) return nullptr;
  const bool is_first = term.operands[0].IsAttribute(attribute.name);
  if (!is_first && !term.operands[1].IsAttribute(attribute.name)) return nullptr;
  const std::optional<AttributeValue>& value = term.operands[is_first ? 1 : 0].value;
  return value.has_value() ? &*value : nullptr;
}

void KeepShorter(ValueList candidate, ValueList& shortest) {
  if (candidate.empty() || (!shortest.empty() && shortest.size() <= candidate.size())) return;
  shortest = std::move(candidate);
}

ValueList ValuesAllowedBy(const Term& term, const KeyAttribute& attribute) {
  if (const AttributeValue* value = EqualValue(term, attribute)) return {value};
  if (term.operation == "IN") return ValuesAfter(attribute, term);
  ValueList values;
  if (term.operation != "AND" && term.operation != "OR") return values;
  for (const Term& operand : term.operands) {
    ValueList allowed = ValuesAllowedBy(operand, attribute);
    if (term.operation == "AND") {
      KeepShorter(std::move(allowed), values);
    } else if (allowed.empty()) {
      return {};
    } else {
      values.insert(values.end(), allowed.begin(), allowed.end());
    }
  }
  return values;
}

bool CanBeSortKey(const KeyAttribute& attribute, const AttributeValue* value) {
  return value != nullptr && value->type() == attribute.type &&
         ValidateKeyBytes(attribute, *value, /*is_partition_key=*/false).ok();
}

}  // namespace

const AttributeValue* EqualValue(const Term& term, const KeyAttribute& attribute) {
  return term.operation == "=" ? ComparedValue(term, attribute) : nullptr;
}

absl::Status CheckKeyType(const KeyAttribute& attribute, const AttributeValue& value) {
  if (value.type() == attribute.type) return absl::OkStatus();
  return ValidationError(
      "Key attribute's data type should match its data type in table's schema: Key " +
      attribute.name);
}

absl::StatusOr<ValueList> PossibleValues(const Conjunction& conditions,
                                         const KeyAttribute& attribute, bool is_partition_key) {
  ValueList values;
  for (const Term* condition : conditions) {
    KeepShorter(ValuesAllowedBy(*condition, attribute), values);
  }
  for (const AttributeValue* value : values) {
    RETURN_IF_ERROR(CheckKeyType(attribute, *value));
    RETURN_IF_ERROR(ValidateKeyBytes(attribute, *value, is_partition_key));
  }
  std::sort(values.begin(), values.end(), IsKeyBelow);
  const auto is_equal = [](const AttributeValue* a, const AttributeValue* b) { return *a == *b; };
  values.erase(std::unique(values.begin(), values.end(), is_equal), values.end());
  return values;
}

std::optional<Term> SortKeyBounds(const Conjunction& conditions, const KeyAttribute& attribute) {
  const auto is_usable = [&](const AttributeValue* value) {
    return CanBeSortKey(attribute, value);
  };
  const Term* comparison = nullptr;
  const AttributeValue* low = nullptr;
  const AttributeValue* high = nullptr;
  for (const Term* term : conditions) {
    const std::string& operation = term->operation;
    if (operation == "BETWEEN" || operation == "begins_with") {
      const ValueList values = ValuesAfter(attribute, *term);
      if (!values.empty() && std::all_of(values.begin(), values.end(), is_usable)) return *term;
    }
    const bool is_less = operation == "<" || operation == "<=";
    if (!is_less && operation != ">" && operation != ">=") continue;
    const AttributeValue* value = ComparedValue(*term, attribute);
    if (!is_usable(value)) continue;
    comparison = term;
    (is_less == term->operands[0].IsAttribute(attribute.name) ? high : low) = value;
  }
  if (comparison == nullptr) return std::nullopt;
  if (low == nullptr || high == nullptr) return *comparison;
  // Crossed bounds match nothing, and BETWEEN refuses them.
  if (IsKeyBelow(high, low)) high = low;
  return Term{
      .operation = "BETWEEN",
      .operands = {{.path = {{.name = attribute.name}}}, {.value = *low}, {.value = *high}}};
}

}  // namespace ringleader::model::partiql
