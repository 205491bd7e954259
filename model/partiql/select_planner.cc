// The reads cover every item that can match, and may cover more. The whole WHERE clause is always
// evaluated, partly as the reads' filter and partly by the RowSelector, so the choice of keys
// affects only the cost and the order of the results.
#include "model/partiql/select_planner.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "model/error.h"
#include "model/partiql/key_values.h"

namespace ringleader::model::partiql {
namespace {

class SelectPlanner {
 public:
  SelectPlanner(const Statement& statement, const TableSchema& schema, Plan& plan)
      : statement_(statement),
        schema_(schema),
        conditions_(ConjunctionOf(statement)),
        plan_(plan),
        writer_(plan.expressions) {}

  absl::Status Run() {
    RETURN_IF_ERROR(FindSource());
    RETURN_IF_ERROR(ListKeyValues());
    RETURN_IF_ERROR(ApplyOrder());
    if (listed_.empty()) {
      plan_.operation = Plan::Operation::kScan;
    } else if (index_ == nullptr && listed_.size() == key_.size()) {
      plan_.operation = Plan::Operation::kGet;
    } else {
      plan_.operation = Plan::Operation::kQuery;
      RETURN_IF_ERROR(WriteKeyCondition());
    }
    CombineKeyValues();
    return DivideConditions();
  }

 private:
  absl::Status FindSource() {
    for (const auto* indexes : {&schema_.local_indexes, &schema_.global_indexes}) {
      for (const IndexSchema& index : *indexes) {
        if (index.name != statement_.index) continue;
        index_ = &index;
        plan_.is_global_index = indexes == &schema_.global_indexes;
      }
    }
    if (statement_.index.empty()) {
      key_ = {&schema_.key.partition};
      if (schema_.key.sort.has_value()) key_.push_back(&*schema_.key.sort);
      return absl::OkStatus();
    }
    if (index_ == nullptr) {
      return ValidationError("The table does not have the specified index: " + statement_.index);
    }
    key_ = index_->PartitionKey();
    partition_attributes_ = key_.size();
    absl::c_copy(index_->SortKey(), std::back_inserter(key_));
    return absl::OkStatus();
  }

  absl::Status ListKeyValues() {
    size_t reads = 1;
    for (const KeyAttribute* attribute : key_) {
      const bool is_partition_key = listed_.size() < partition_attributes_;
      ASSIGN_OR_RETURN(auto values, PossibleValues(conditions_, *attribute, is_partition_key));
      reads *= values.size();
      if (reads > kReadsMax && is_partition_key) {
        return ValidationError(
            absl::StrCat("Too many decomposed read operations for a given query: at most ",
                         kReadsMax, " partition keys are allowed"));
      }
      if (reads == 0 || reads > kReadsMax) break;
      listed_.push_back(std::move(values));
    }
    if (listed_.size() < partition_attributes_) listed_.clear();
    return absl::OkStatus();
  }

  bool IsFixed(size_t position) const {
    return position < listed_.size() && listed_[position].size() == 1;
  }

  // Results come in key order, so ORDER BY can only choose directions.
  absl::Status ApplyOrder() {
    if (!statement_.order.empty() && listed_.empty()) {
      return ValidationError(
          conditions_.empty()
              ? "Must have WHERE clause in the statement when using ORDER BY clause."
              : "Must have at least one non-optional hash key condition in WHERE clause when "
                "using ORDER BY clause.");
    }
    size_t next = 0;
    for (const Ordering& ordering : statement_.order) {
      const size_t position = KeyPosition(ordering.attribute);
      if (position == key_.size()) {
        return ValidationError(absl::StrCat("Variable reference ", ordering.attribute,
                                            " in ORDER BY clause must be part of the primary key"));
      }
      if (IsFixed(position)) continue;
      while (IsFixed(next)) ++next;
      if (position != next++) {
        return ValidationError(
            "Must have hash key in ORDER BY clause when more than one hash key condition specified "
            "in WHERE clause. ORDER BY must name the key attributes in their order.");
      }
      if (position < listed_.size()) {
        if (ordering.descending) absl::c_reverse(listed_[position]);
      } else if (position == listed_.size()) {
        plan_.backward = ordering.descending;
      } else if (plan_.backward != ordering.descending) {
        return ValidationError("The sort key attributes in ORDER BY must have one direction");
      }
    }
    return absl::OkStatus();
  }

  // Returns the number of key attributes if `name` is none of them.
  size_t KeyPosition(const std::string& name) const {
    const auto is_named = [&](const KeyAttribute* attribute) { return attribute->name == name; };
    return static_cast<size_t>(absl::c_find_if(key_, is_named) - key_.begin());
  }

  static std::string KeyPlaceholder(size_t position) { return absl::StrCat(":key", position); }

  absl::Status WriteKeyCondition() {
    std::vector<std::string> parts;
    parts.reserve(key_.size());
    for (size_t i = 0; i < listed_.size(); ++i) {
      parts.push_back(absl::StrCat(writer_.Name(key_[i]->name), "=", KeyPlaceholder(i)));
    }
    if (listed_.size() < key_.size()) {
      if (const std::optional<Term> bounds = SortKeyBounds(conditions_, *key_[listed_.size()])) {
        ASSIGN_OR_RETURN(parts.emplace_back(), writer_.Condition({&*bounds}));
      }
    }
    plan_.expressions.key_condition = absl::StrJoin(parts, " AND ");
    return absl::OkStatus();
  }

  void CombineKeyValues() {
    plan_.keys = {Item()};
    for (size_t i = 0; i < listed_.size(); ++i) {
      const bool is_get = plan_.operation == Plan::Operation::kGet;
      const std::string name = is_get ? key_[i]->name : KeyPlaceholder(i);
      std::vector<Item> longer;
      for (const Item& prefix : plan_.keys) {
        for (const AttributeValue* value : listed_[i])
          longer.emplace_back(prefix).Set(name, *value);
      }
      plan_.keys = std::move(longer);
    }
  }

  bool NamesKey(const Term& term) const {
    if (term.path.empty()) {
      return absl::c_any_of(term.operands, [&](const Term& operand) { return NamesKey(operand); });
    }
    const std::string& name = term.path.front().name;
    return KeyPosition(name) < key_.size() || schema_.key.Contains(name);
  }

  // A read of a local index fetches the attributes that its projection expression names. Spelling
  // out `*` lets the RowSelector test attributes that the index lacks.
  std::vector<Path> Columns() const {
    if (!statement_.columns.empty() || index_ == nullptr || plan_.is_global_index ||
        index_->projection == ProjectionType::kAll) {
      return statement_.columns;
    }
    std::set<std::string> names(index_->non_key_attributes.begin(),
                                index_->non_key_attributes.end());
    for (const KeyAttribute* attribute : key_) names.insert(attribute->name);
    if (schema_.key.sort.has_value()) names.insert(schema_.key.sort->name);
    std::vector<Path> columns;
    columns.reserve(names.size());
    for (const std::string& name : names) columns.push_back({{.name = name}});
    return columns;
  }

  absl::Status DivideConditions() {
    const bool is_get = plan_.operation == Plan::Operation::kGet;
    Conjunction selected;
    Conjunction filtered;
    for (const Term* condition : conditions_) {
      const bool is_filter =
          plan_.operation == Plan::Operation::kScan || (!is_get && !NamesKey(*condition));
      (is_filter ? filtered : selected).push_back(condition);
    }
    ASSIGN_OR_RETURN(plan_.rows, RowSelector::Make(selected, Columns()));
    // A Get fetches the whole item, because only whole items are cached.
    if (is_get) return absl::OkStatus();
    ASSIGN_OR_RETURN(plan_.expressions.filter, writer_.Condition(filtered));
    plan_.expressions.projection = absl::StrJoin(
        plan_.rows.AttributesRead(), ",",
        [&](std::string* text, const std::string& name) { text->append(writer_.Name(name)); });
    return absl::OkStatus();
  }

  const Statement& statement_;
  const TableSchema& schema_;
  const Conjunction conditions_;
  Plan& plan_;
  ExpressionWriter writer_;
  const IndexSchema* index_ = nullptr;
  std::vector<const KeyAttribute*> key_;  // of the table or index: partition key, then sort key
  size_t partition_attributes_ = 1;
  // The possible values of the leading attributes of `key_`. Empty, or covers the partition key.
  std::vector<std::vector<const AttributeValue*>> listed_;
};

}  // namespace

absl::Status PlanSelect(const Statement& statement, const TableSchema& schema, Plan& plan) {
  return SelectPlanner(statement, schema, plan).Run();
}

}  // namespace ringleader::model::partiql
