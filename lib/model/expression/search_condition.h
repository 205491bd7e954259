// The condition of a vector search. It compares attributes of the index's search schema with
// values. If the index has a HASH attribute, one term of the outermost AND must be an equality on
// it, and no other term may name it. Access control relies on that rule.
//
// Immutable after parsing, and thread-safe. It points into its Placeholders.
#ifndef RINGLEADER_MODEL_EXPRESSION_SEARCH_CONDITION_H_
#define RINGLEADER_MODEL_EXPRESSION_SEARCH_CONDITION_H_

#include <optional>

#include "model/expression/condition.h"
#include "model/table_schema.h"

namespace ringleader::model {

struct SearchCondition {
  // `index` is a vector index, and `text` may be empty. Every error is a ValidationError.
  static absl::StatusOr<SearchCondition> Parse(absl::string_view text, const IndexSchema& index,
                                               Placeholders* placeholders);

  const AttributeValue* hash = nullptr;  // null: the index has no HASH attribute
  std::optional<Condition> filter;       // the whole condition, if it tests a filter attribute
};

}  // namespace ringleader::model

#endif  // RINGLEADER_MODEL_EXPRESSION_SEARCH_CONDITION_H_
