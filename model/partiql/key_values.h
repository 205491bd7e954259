// Finds the values to which a WHERE clause restricts a key attribute. Thread-safe.
#ifndef RINGLEADER_MODEL_PARTIQL_KEY_VALUES_H_
#define RINGLEADER_MODEL_PARTIQL_KEY_VALUES_H_

#include <vector>

#include "absl/status/statusor.h"
#include "model/partiql/expression_writer.h"
#include "model/table_schema.h"

namespace ringleader::model::partiql {

// Returns the value of `attribute = value` or `value = attribute`, or null for any other term.
const AttributeValue* EqualValue(const Term& term, const KeyAttribute& attribute);

absl::Status CheckKeyType(const KeyAttribute& attribute, const AttributeValue& value);

// Returns values, distinct and ascending, such that the conditions hold only if the attribute has
// one of them. The result is empty if the conditions give no such list. It points into the terms.
absl::StatusOr<std::vector<const AttributeValue*>> PossibleValues(const Conjunction& conditions,
                                                                  const KeyAttribute& attribute,
                                                                  bool is_partition_key);

// Returns a key condition on the sort key `attribute` that every matching item satisfies, or
// nothing. It may be wider than the conditions.
std::optional<Term> SortKeyBounds(const Conjunction& conditions, const KeyAttribute& attribute);

}  // namespace ringleader::model::partiql

#endif  // RINGLEADER_MODEL_PARTIQL_KEY_VALUES_H_
