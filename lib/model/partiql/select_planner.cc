// The reads cover every item that can match, and may cover more. The whole WHERE clause is always
// evaluated, partly as the reads' filter and partly by the RowSelector, so the choice of keys
// affects only the cost and the order of the results.
#include "model/partiql/select_planner.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "model/error.h"
#include "model/partiql/key_reads.h"
#include "model/partiql/statement_error.h"
#include "model/vector.h"

namespace ringleader::model::partiql {
namespace {

void AddAttributeNames(const Term& term, std::set<std::string>& names) {
  if (!term.path.empty()) names.insert(term.path.front().name);
  for (const Term& operand : term.operands) AddAttributeNames(operand, names);
}

class SelectPlanner {
 public:
  SelectPlanner(const Statement& statement, const TableSchema& schema, Plan& plan)
      : statement_(statement),
        schema_(schema),
        conditions_(ConjunctionOf(statement)),
        plan_(plan),
        writer_(plan.expressions),
        index_(FindStatementIndex(statement, schema)) {}

  absl::Status Run() {
    RETURN_IF_ERROR(FindSource());
    RETURN_IF_ERROR(CheckProjected());
    branches_ = std::make_unique<KeyBranches>(conditions_, key_, partition_attributes_);
    if (branches_->ArePartitioned()) {
      ASSIGN_OR_RETURN(reads_, ReadsOfBranches(*branches_, key_, partition_attributes_));
      const bool are_points = std::ranges::all_of(
          reads_, [](const KeyBranch& read) { return read.ranges.back().is_point(); });
      listed_ = are_points ? reads_.front().ranges.size() : partition_attributes_;
    }
    RETURN_IF_ERROR(ApplyOrder());
    if (reads_.empty()) {
      plan_.operation = Plan::Operation::kScan;
      plan_.keys = {Item()};
    } else if (index_ == nullptr && listed_ == key_.size()) {
      plan_.operation = Plan::Operation::kGet;
      ListKeys();
    } else {
      plan_.operation = Plan::Operation::kQuery;
      ListKeys();
      RETURN_IF_ERROR(WriteKeyConditions());
    }
    return DivideConditions();
  }

 private:
  absl::Status FindSource() {
    if (statement_.index.empty()) {
      key_ = {&schema_.key.partition};
      if (schema_.key.sort.has_value()) key_.push_back(&*schema_.key.sort);
      return absl::OkStatus();
    }
    if (index_ == nullptr)
      return StatementError("The table does not have the specified index", statement_.index);
    RETURN_IF_ERROR(CheckIndexKind(index_->vector.has_value(), "Scan"));
    plan_.is_global_index = absl::c_linear_search(schema_.global_indexes, *index_);
    key_ = index_->PartitionKey();
    partition_attributes_ = key_.size();
    absl::c_copy(index_->SortKey(), std::back_inserter(key_));
    return absl::OkStatus();
  }

  bool IsKey(const std::string& name) const {
    return KeyPosition(name) < key_.size() || schema_.key.Contains(name);
  }

  bool IsProjected(const std::string& name) const {
    return index_ == nullptr || index_->projection == ProjectionType::kAll || IsKey(name) ||
           absl::c_linear_search(index_->non_key_attributes, name);
  }

  // A condition would take an attribute that the index lacks for absent. DynamoDB refuses that only
  // if the partition key is fixed at the top level.
  absl::Status CheckProjected() {
    std::vector<std::string> columns;
    for (const Path& column : statement_.columns) {
      if (plan_.is_global_index && !IsProjected(column.front().name))
        columns.push_back(column.front().name);
    }
    if (!columns.empty()) {
      return InvalidParameter(absl::StrCat("Global secondary index ", statement_.index,
                                           " does not project [", absl::StrJoin(columns, ", "),
                                           "]"));
    }
    std::set<std::string> unprojected;
    for (const Term* condition : conditions_) AddAttributeNames(*condition, unprojected);
    std::erase_if(unprojected, [this](const std::string& name) { return IsProjected(name); });
    if (unprojected.empty()) return absl::OkStatus();
    return InvalidParameter(absl::StrCat("Secondary index ", statement_.index,
                                         " does not project one or more filter attributes: [",
                                         absl::StrJoin(unprojected, ", "), "]"));
  }

  bool IsFixed(size_t position) const {
    const std::vector<KeyBranch>& all = branches_->all();
    return position < key_.size() && absl::c_all_of(all, [&](const KeyBranch& branch) {
             return branch.ranges[position].is_point() &&
                    branch.ranges[position] == all.front().ranges[position];
           });
  }

  // Results come in key order, so ORDER BY can only choose directions.
  absl::Status ApplyOrder() {
    if (!statement_.order.empty() && reads_.empty()) {
      return ValidationError(
          conditions_.empty()
              ? "Must have WHERE clause in the statement when using ORDER BY clause."
              : "Must have at least one non-optional hash key condition in WHERE clause when "
                "using ORDER BY clause.");
    }
    std::vector<bool> descends(key_.size());
    std::optional<bool> backward;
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
        return StatementError(
            "Must have hash key in ORDER BY clause when more than one hash key condition specified "
            "in WHERE clause.",
            "ORDER BY must name the key attributes in their order");
      }
      descends[position] = ordering.descending;
      if (position < listed_) continue;
      if (backward.value_or(ordering.descending) != ordering.descending)
        return ValidationError("The sort key attributes in ORDER BY must have one direction");
      backward = ordering.descending;
    }
    plan_.backward = backward.value_or(false);
    std::ranges::sort(reads_, [&descends](const KeyBranch& a, const KeyBranch& b) {
      for (size_t i = 0; i < a.ranges.size(); ++i) {
        if (a.ranges[i] != b.ranges[i]) return a.ranges[i].StartsBefore(b.ranges[i]) != descends[i];
      }
      return false;
    });
    return absl::OkStatus();
  }

  // Returns the number of key attributes if `name` is none of them.
  size_t KeyPosition(const std::string& name) const {
    const auto is_named = [&](const KeyAttribute* attribute) { return attribute->name == name; };
    return static_cast<size_t>(absl::c_find_if(key_, is_named) - key_.begin());
  }

  static std::string KeyPlaceholder(size_t position) { return absl::StrCat(":key", position); }

  void ListKeys() {
    const bool is_get = plan_.operation == Plan::Operation::kGet;
    for (const KeyBranch& read : reads_) {
      Item& key = plan_.keys.emplace_back();
      for (size_t i = 0; i < listed_; ++i)
        key.Set(is_get ? key_[i]->name : KeyPlaceholder(i), *read.ranges[i].low);
    }
  }

  absl::Status WriteKeyConditions() {
    std::string& common = plan_.expressions.key_condition;
    for (size_t i = 0; i < listed_; ++i)
      absl::StrAppend(&common, i == 0 ? "" : " AND ", writer_.Name(key_[i]->name), "=",
                      KeyPlaceholder(i));
    plan_.bounds.resize(reads_.size());
    if (listed_ == reads_.front().ranges.size()) return absl::OkStatus();
    plan_.sort_attribute = key_[listed_]->name;
    const ValueRange& first = reads_.front().ranges.back();
    const bool is_common = absl::c_all_of(
        reads_, [&first](const KeyBranch& read) { return read.ranges.back() == first; });
    for (size_t i = 0; i < reads_.size(); ++i) WriteBounds(i, /*has_own_condition=*/!is_common);
    if (!is_common || !first.is_bounded()) return absl::OkStatus();
    const std::string name = writer_.Name(plan_.sort_attribute);
    ASSIGN_OR_RETURN(const std::string low, UsesLow(first) ? writer_.Value(*first.low) : "");
    ASSIGN_OR_RETURN(const std::string high, UsesHigh(first) ? writer_.Value(*first.high) : "");
    absl::StrAppend(&common, " AND ", RangeCondition(first, name, low, high));
    return absl::OkStatus();
  }

  // Several entries of an index may share a sort key, so only a read of the table has a last one.
  void WriteBounds(size_t read, bool has_own_condition) {
    const ValueRange& range = reads_[read].ranges.back();
    const AttributeValue* last = plan_.backward ? range.low : range.high;
    if (index_ == nullptr && last != nullptr &&
        !(plan_.backward ? range.excludes_low : range.excludes_high))
      plan_.bounds[read].last_sort_key = *last;
    if (!has_own_condition || !range.is_bounded()) return;
    plan_.bounds[read].sort_condition = RangeCondition(range, kSortPlaceholder, ":low", ":high");
    if (UsesLow(range)) plan_.keys[read].Set(":low", *range.low);
    if (UsesHigh(range)) plan_.keys[read].Set(":high", *range.high);
  }

  // A node's filter may not name a key of a Query.
  bool CanBeFilter(const Term& condition) const {
    if (plan_.operation == Plan::Operation::kGet) return false;
    std::set<std::string> names;
    AddAttributeNames(condition, names);
    return absl::c_none_of(names, [this](const std::string& name) {
      return plan_.operation == Plan::Operation::kQuery && IsKey(name);
    });
  }

  absl::Status DivideConditions() {
    Conjunction selected;
    Conjunction filtered;
    for (const Term* condition : conditions_)
      (CanBeFilter(*condition) ? filtered : selected).push_back(condition);
    ASSIGN_OR_RETURN(plan_.rows, RowSelector::Make(selected, statement_.columns));
    // A Get fetches the whole item, because only whole items are cached.
    if (plan_.operation == Plan::Operation::kGet) return absl::OkStatus();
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
  const IndexSchema* const index_;
  std::vector<const KeyAttribute*> key_;  // of the table or index: partition key, then sort key
  size_t partition_attributes_ = 1;
  std::unique_ptr<KeyBranches> branches_;
  std::vector<KeyBranch> reads_;  // none for a scan
  size_t listed_ = 0;  // the leading attributes of `key_` that have one value in each read
};

}  // namespace

const IndexSchema* FindStatementIndex(const Statement& statement, const TableSchema& schema) {
  for (const auto* indexes : {&schema.local_indexes, &schema.global_indexes}) {
    const auto found = std::ranges::find(*indexes, statement.index, &IndexSchema::name);
    if (found != indexes->end()) return &*found;
  }
  return nullptr;
}

absl::Status PlanSelect(const Statement& statement, const TableSchema& schema, Plan& plan) {
  return SelectPlanner(statement, schema, plan).Run();
}

}  // namespace ringleader::model::partiql
