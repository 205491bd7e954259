#include "model/expression/search_condition.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "model/error.h"
#include "model/vector.h"

namespace ringleader::model {
namespace {

template <typename... Parts>
absl::Status SearchConditionError(const Parts&... parts) {
  return ValidationError(absl::StrCat("SearchConditionExpression ", parts...));
}

absl::Status InvalidComparator() {
  return ValidationError(
      "Invalid SearchConditionExpression: Invalid comparator used in SearchConditionExpression");
}

absl::Status HashNeedsEquality(const IndexSchema& index) {
  return SearchConditionError(
      "must use = on the HASH attribute, not inside OR or NOT; HASH attribute: ",
      index.key.partition.name);
}

absl::StatusOr<const KeyAttribute*> SearchedAttribute(const ConditionNode& term,
                                                      const IndexSchema& index) {
  if (std::ranges::count_if(term.operands, &Operand::is_path) != 1 ||
      std::ranges::any_of(term.operands, &Operand::is_size)) {
    return SearchConditionError("must compare one attribute with values in each of its terms");
  }
  const Path& path = std::ranges::find_if(term.operands, &Operand::is_path)->path;
  for (const KeyAttribute* attribute : SearchAttributesOf(index)) {
    if (attribute->name != path.front().name) continue;
    if (path.size() == 1) return attribute;
    return SearchConditionError("cannot have conditions on nested attributes");
  }
  return SearchConditionError(
      "must not contain any attributes that is not in SearchSchema. Invalid attribute: ",
      path.front().name);
}

absl::Status CheckSearchOperands(const ConditionNode& term, const KeyAttribute& attribute) {
  using enum ConditionNode::Operator;
  if (term.op == kAttributeType || term.op == kBeginsWith || term.op == kContains)
    return SearchConditionError("does not allow this function; function: ", OperatorText(term.op));
  if (term.op >= kLess && term.op <= kBetween && attribute.type != AttributeType::kNumber)
    return InvalidComparator();
  for (const Operand& operand : term.operands) {
    if (operand.is_path() || operand.value->type() == attribute.type) continue;
    return SearchConditionError("has a value of the wrong type; attribute: ", attribute.name,
                                ", attribute type: ", TypeName(attribute.type),
                                ", value type: ", TypeName(operand.value->type()));
  }
  return absl::OkStatus();
}

// `is_required` states that only ANDs enclose the term.
absl::Status CheckSearchTerm(const ConditionNode& term, bool is_required, const IndexSchema& index,
                             const AttributeValue*& hash) {
  using enum ConditionNode::Operator;
  for (const ConditionNode& inner : term.conditions)
    RETURN_IF_ERROR(CheckSearchTerm(inner, is_required && term.op == kAnd, index, hash));
  if (!term.conditions.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const KeyAttribute* const attribute, SearchedAttribute(term, index));
  if (attribute != &index.key.partition) return CheckSearchOperands(term, *attribute);
  if (term.op != kEqual) return InvalidComparator();
  if (!is_required) return HashNeedsEquality(index);
  if (hash != nullptr)
    return SearchConditionError("must name the HASH attribute only once: ", attribute->name);
  RETURN_IF_ERROR(CheckSearchOperands(term, *attribute));
  hash = std::ranges::find_if_not(term.operands, &Operand::is_path)->value;
  return ValidateKeyBytes(*attribute, *hash, /*is_partition_key=*/true);
}

}  // namespace

absl::StatusOr<SearchCondition> SearchCondition::Parse(absl::string_view text,
                                                       const IndexSchema& index,
                                                       Placeholders* placeholders) {
  const size_t hashes = index.PartitionKey().size();
  SearchCondition result;
  if (text.empty()) {
    if (hashes == 0) return result;
    return SearchConditionError("must be provided when SearchSchema has a HASH key");
  }
  ASSIGN_OR_RETURN(Condition condition,
                   Condition::Parse(text, ExpressionKind::kSearchCondition, placeholders));
  RETURN_IF_ERROR(CheckSearchTerm(condition.root(), /*is_required=*/true, index, result.hash));
  if (hashes > 0 && result.hash == nullptr) return HashNeedsEquality(index);
  if (condition.Paths().size() > hashes) result.filter = std::move(condition);
  return result;
}

}  // namespace ringleader::model
