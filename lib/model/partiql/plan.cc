#include "model/partiql/plan.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "model/error.h"
#include "model/partiql/key_values.h"
#include "model/partiql/select_planner.h"

namespace ringleader::model::partiql {
namespace {

// Moves the equality on `attribute` out of `conditions` and into `key`.
absl::Status TakeKeyEquality(const KeyAttribute& attribute, Conjunction& conditions, Item& key) {
  for (auto condition = conditions.begin(); condition != conditions.end(); ++condition) {
    const AttributeValue* value = EqualValue(**condition, attribute);
    if (value == nullptr) continue;
    RETURN_IF_ERROR(CheckKeyType(attribute, *value));
    key.Set(attribute.name, *value);
    conditions.erase(condition);
    return absl::OkStatus();
  }
  return ValidationError(
      "Where clause does not contain a mandatory equality on all key attributes");
}

absl::Status PlanInsert(const Statement& statement, const TableSchema& schema, Plan& plan) {
  plan.operation = Plan::Operation::kPut;
  RETURN_IF_ERROR(ValidateItem(statement.item));
  ASSIGN_OR_RETURN(const KeyView key, schema.ValidateItemKeys(statement.item));
  plan.keys.push_back(schema.CopyKey(key));
  plan.item = statement.item;
  plan.expressions.condition =
      absl::StrCat("attribute_not_exists(",
                   ExpressionWriter(plan.expressions).Name(schema.key.partition.name), ")");
  return absl::OkStatus();
}

absl::Status PlanByKey(const Statement& statement, const TableSchema& schema, Plan& plan) {
  Conjunction conditions = ConjunctionOf(statement);
  Item& key = plan.keys.emplace_back();
  RETURN_IF_ERROR(TakeKeyEquality(schema.key.partition, conditions, key));
  if (schema.key.sort.has_value()) {
    RETURN_IF_ERROR(TakeKeyEquality(*schema.key.sort, conditions, key));
  }
  RETURN_IF_ERROR(schema.ValidateKey(key).status());
  ExpressionWriter writer(plan.expressions);
  ASSIGN_OR_RETURN(const std::string others, writer.Condition(conditions));
  if (statement.kind == Statement::Kind::kDelete) {
    // Deleting an item that does not exist succeeds, whatever the other conditions are.
    plan.operation = Plan::Operation::kDelete;
    if (others.empty()) return absl::OkStatus();
    plan.expressions.condition = absl::StrCat(
        "attribute_not_exists(", writer.Name(schema.key.partition.name), ") OR ", others);
    return absl::OkStatus();
  }
  plan.expressions.condition =
      absl::StrCat("attribute_exists(", writer.Name(schema.key.partition.name), ")",
                   others.empty() ? "" : " AND ", others);
  const bool is_update = statement.kind == Statement::Kind::kUpdate;
  plan.operation = is_update ? Plan::Operation::kUpdate : Plan::Operation::kCheck;
  ASSIGN_OR_RETURN(plan.expressions.update, writer.Update(statement));
  return absl::OkStatus();
}

// DynamoDB does not look for overlaps once a branch has more than one plain condition on a key.
// It merges branches that read the same range, unless they are the top level of an ordered read.
bool HasOverlappingBranches(const Statement& statement, const KeySchema& key) {
  if (!key.sort.has_value()) return false;
  const KeyBranches branches(ConjunctionOf(statement), {&key.partition, &*key.sort}, 1);
  const std::vector<KeyBranch>& all = branches.all();
  if (!branches.ArePartitioned() || std::ranges::any_of(all, &KeyBranch::is_widened)) return false;
  const bool merges =
      statement.order.empty() || !statement.where.has_value() || statement.where->operation != "OR";
  for (auto first = all.begin(); first != all.end(); ++first) {
    const auto overlaps = [&](const KeyBranch& other) {
      return branches.HaveSamePartition(*first, other) &&
             (!merges || first->ranges[1] != other.ranges[1]) &&
             first->ranges[1].Overlaps(other.ranges[1]);
    };
    if (std::any_of(first + 1, all.end(), overlaps)) return true;
  }
  return false;
}

// DynamoDB leaves `NOT sort = value OR other` in the filter of its Query, which may name no key.
bool NeedsFilterOnSortKey(const Statement& statement, const KeySchema& key) {
  const auto fixes_partition = [&key](const Term* condition) {
    return EqualValue(*condition, key.partition) != nullptr;
  };
  const auto excludes_sort_key = [&key](const Term& term) {
    return key.sort.has_value() && term.operation == "NOT" &&
           EqualValue(term.operands.front(), *key.sort) != nullptr;
  };
  const Conjunction conditions = ConjunctionOf(statement);
  return std::ranges::any_of(conditions, fixes_partition) &&
         std::ranges::any_of(conditions, [&](const Term* condition) {
           return condition->operation == "OR" &&
                  std::ranges::any_of(condition->operands, excludes_sort_key);
         });
}

}  // namespace

absl::Status CheckDynamoDbRestrictions(const Statement& statement, const TableSchema& schema) {
  if (statement.kind == Statement::Kind::kExists &&
      ConjunctionOf(statement).size() <= (schema.key.sort.has_value() ? 2U : 1U)) {
    return ValidationError("EXISTS() must contain a single item read with additional condition");
  }
  if (statement.kind != Statement::Kind::kSelect) return absl::OkStatus();
  const IndexSchema* index = FindStatementIndex(statement, schema);
  if (index != nullptr && (!index->more_partition.empty() || !index->more_sort.empty())) {
    return ValidationError(
        "PartiQL statements cannot be executed on tables with multi-attribute HASH keys or "
        "multi-attribute RANGE keys.");
  }
  if (index == nullptr && !statement.index.empty()) return absl::OkStatus();
  const KeySchema& key = index == nullptr ? schema.key : index->key;
  if (key.sort.has_value() && NeedsFilterOnSortKey(statement, key)) {
    return ValidationError(
        "Filter Expression can only contain non-primary key attributes: Primary key attribute: " +
        key.sort->name);
  }
  if (!HasOverlappingBranches(statement, key)) return absl::OkStatus();
  return ValidationError(
      "Overlapping conditions with range keys are not supported in where clause");
}

absl::StatusOr<Plan> PlanStatement(const Statement& statement, const TableSchema& schema) {
  Plan plan;
  plan.table = statement.table;
  plan.index = statement.index;
  plan.returning = statement.returning;
  plan.checksum = statement.checksum;
  if (statement.kind == Statement::Kind::kSelect) {
    RETURN_IF_ERROR(PlanSelect(statement, schema, plan));
  } else if (statement.kind == Statement::Kind::kInsert) {
    RETURN_IF_ERROR(PlanInsert(statement, schema, plan));
  } else {
    RETURN_IF_ERROR(PlanByKey(statement, schema, plan));
  }
  RETURN_IF_ERROR(plan.expressions.Validate());
  return plan;
}

}  // namespace ringleader::model::partiql
