#include "model/partiql/row_selector.h"

#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "model/error.h"

namespace ringleader::model::partiql {

std::string ColumnName(const Path& column) {
  std::string name;
  for (const PathElement& element : column) {
    name = element.is_index ? absl::StrCat(name, "[", element.index, "]") : element.name;
  }
  return name;
}

absl::StatusOr<RowSelector> RowSelector::Make(const Conjunction& conditions,
                                              std::vector<Path> columns) {
  std::map<std::string, const Path*> names;
  for (const Path& column : columns) {
    const auto [named, is_new] = names.emplace(ColumnName(column), &column);
    if (is_new) continue;
    return ValidationError(absl::StrCat("Duplicate identifiers in select clause: ", named->first,
                                        ". The paths ", PathText(*named->second), " and ",
                                        PathText(column),
                                        " would both be returned under that name"));
  }
  RowSelector selector;
  selector.columns_ = std::move(columns);
  if (conditions.empty()) return selector;
  Expressions expressions;
  ASSIGN_OR_RETURN(const std::string text, ExpressionWriter(expressions).Condition(conditions));
  ASSIGN_OR_RETURN(Placeholders placeholders,
                   Placeholders::Make(std::move(expressions.names), std::move(expressions.values)));
  selector.placeholders_ = std::make_unique<Placeholders>(std::move(placeholders));
  ASSIGN_OR_RETURN(selector.condition_,
                   Condition::Parse(text, ExpressionKind::kFilter, selector.placeholders_.get()));
  return selector;
}

bool RowSelector::Accepts(const Item& item) const {
  return !condition_.has_value() || condition_->Holds(&item);
}

std::optional<Item> RowSelector::Select(Item item) const {
  if (!Accepts(item)) return std::nullopt;
  if (columns_.empty()) return item;
  Item row;
  for (const Path& column : columns_) {
    if (const AttributeValue* value = Resolve(item, column)) row.Set(ColumnName(column), *value);
  }
  return row;
}

std::vector<std::string> RowSelector::AttributesRead() const {
  if (columns_.empty()) return {};
  std::set<std::string> names;
  for (const Path& column : columns_) names.insert(column.front().name);
  if (condition_.has_value()) {
    for (const Path* path : condition_->Paths()) names.insert(path->front().name);
  }
  return {names.begin(), names.end()};
}

}  // namespace ringleader::model::partiql
