#include "dynamodb/request/expressions.h"

#include <array>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/request/legacy.h"
#include "dynamodb/request/wording.h"
#include "model/expression/condition.h"
#include "model/expression/update.h"
#include "model/item_codec.h"
#include "model/table_schema.h"

namespace ringleader::dynamodb {
namespace {

using data::v1::Expressions;
using model::ExpressionKind;
using NameList = std::vector<absl::string_view>;

// In the order in which DynamoDB parses them.
constexpr std::array<ExpressionKind, 6> kExpressionKinds = {
    ExpressionKind::kUpdate, ExpressionKind::kCondition,    ExpressionKind::kProjection,
    ExpressionKind::kFilter, ExpressionKind::kKeyCondition, ExpressionKind::kSearchCondition};
constexpr std::array<absl::string_view, 7> kLegacyParameters = {
    "AttributesToGet", "AttributeUpdates",    "Expected",     "QueryFilter",
    "ScanFilter",      "ConditionalOperator", "KeyConditions"};

std::string& TextIn(Expressions& wire, ExpressionKind kind) {
  switch (kind) {
    case ExpressionKind::kCondition:
      return *wire.mutable_condition();
    case ExpressionKind::kFilter:
      return *wire.mutable_filter();
    case ExpressionKind::kKeyCondition:
    case ExpressionKind::kSearchCondition:
      return *wire.mutable_key_condition();
    case ExpressionKind::kProjection:
      return *wire.mutable_projection();
    case ExpressionKind::kUpdate:
      break;
  }
  return *wire.mutable_update();
}

absl::Status CheckNotMixed(const Field& request, NameList legacy, const NameList& modern) {
  // KeyConditions may be combined with a filter or projection expression.
  if (!request["KeyConditionExpression"]) std::erase(legacy, "KeyConditions");
  if (legacy.empty() || modern.empty()) return absl::OkStatus();
  return MixedParameters(legacy, modern);
}

absl::Status CheckValuesHaveUse(const Field& request) {
  NameList absent;
  for (const ExpressionKind kind : kExpressionKinds) {
    const absl::string_view name = model::KindName(kind);
    if (kind == ExpressionKind::kProjection || request.shape->Find(name) == nullptr) continue;
    if (request[name]) return absl::OkStatus();
    absent.push_back(name);
  }
  constexpr absl::string_view kUnused =
      "ExpressionAttributeValues can only be specified when using expressions";
  if (IsItemWrite(request.shape->name)) return ValidationError(kUnused);
  return ValidationError(absl::StrCat(kUnused, ": ", absl::StrJoin(absent, " and "),
                                      absent.size() == 1 ? " is null" : " are null"));
}

absl::StatusOr<Substitutions> ReadSubstitutions(const Field& request, bool has_expression) {
  const Field& names = request["ExpressionAttributeNames"];
  const Field& values = request["ExpressionAttributeValues"];
  if (names && !has_expression) {
    return ValidationError("ExpressionAttributeNames can only be specified when using expressions");
  }
  if (values) RETURN_IF_ERROR(CheckValuesHaveUse(request));
  if (names && names.children.empty())
    return ValidationError("ExpressionAttributeNames must not be empty");
  if (values && values.item.empty())
    return ValidationError("ExpressionAttributeValues must not be empty");
  Substitutions substitutions{.values = values.item};
  for (const Field& name : names.children) substitutions.names.emplace_back(name.name, name.text);
  return substitutions;
}

absl::Status ParseGiven(const Field& request, const Substitutions& substitutions,
                        RequestExpressions& result) {
  ASSIGN_OR_RETURN(model::Placeholders placeholders,
                   model::Placeholders::Make(substitutions.names, substitutions.values));
  for (const ExpressionKind kind : kExpressionKinds) {
    const Field& given = request[model::KindName(kind)];
    if (!given) continue;
    if (kind == ExpressionKind::kUpdate) {
      RETURN_IF_ERROR(model::Update::Parse(given.text, &placeholders).status());
    } else if (kind == ExpressionKind::kProjection) {
      ASSIGN_OR_RETURN(result.projection, model::Projection::Parse(given.text, &placeholders));
    } else {
      RETURN_IF_ERROR(model::Condition::Parse(given.text, kind, &placeholders).status());
    }
    TextIn(*result.wire, kind) = given.text;
  }
  return placeholders.CheckAllUsed();
}

absl::Status TranslateLegacy(const Field& request, Substitutions& substitutions,
                             RequestExpressions& result) {
  LegacyTranslator translator(substitutions);
  Expressions& wire = *result.wire;
  if (const Field& attributes = request["AttributesToGet"]) {
    ASSIGN_OR_RETURN(*wire.mutable_projection(), translator.Projection(attributes));
    std::vector<model::Path> paths;
    for (const Field& attribute : attributes.children) paths.push_back({{.name = attribute.text}});
    result.projection.emplace(std::move(paths));
  }
  if (const Field& updates = request["AttributeUpdates"]) {
    ASSIGN_OR_RETURN(*wire.mutable_update(), translator.Update(updates));
  }
  const Field& joiner = request["ConditionalOperator"];
  for (const absl::string_view name : {"Expected", "QueryFilter", "ScanFilter"}) {
    if (request.shape->Find(name) == nullptr || (!request[name] && !joiner)) continue;
    std::string& text = name == "Expected" ? *wire.mutable_condition() : *wire.mutable_filter();
    ASSIGN_OR_RETURN(text, translator.Condition(request[name], joiner));
  }
  if (const Field& conditions = request["KeyConditions"]) {
    ASSIGN_OR_RETURN(*wire.mutable_key_condition(), translator.KeyCondition(conditions));
  }
  return absl::OkStatus();
}

bool IsEmptyBytes(const model::AttributeValue* value) {
  return value != nullptr && (value->is_string() || value->is_binary()) && value->bytes().empty();
}

absl::Status CheckNoEmptyOperand(const model::ConditionNode& node) {
  for (const model::ConditionNode& child : node.conditions)
    RETURN_IF_ERROR(CheckNoEmptyOperand(child));
  const auto key = std::ranges::find_if(node.operands, &model::Operand::is_path);
  const auto empty = std::ranges::find_if(node.operands, IsEmptyBytes, &model::Operand::value);
  if (key == node.operands.end() || empty == node.operands.end()) return absl::OkStatus();
  return model::ValidateKeyBytes({key->path.front().name, empty->value->type()}, *empty->value,
                                 /*is_partition_key=*/false);
}

// The native API takes an empty value as a bound of the sort key, and DynamoDB refuses it.
absl::Status CheckKeyBounds(const std::string& key_condition, const Substitutions& substitutions) {
  const auto is_empty = [](const auto& named) { return IsEmptyBytes(&named.value); };
  if (key_condition.empty() || std::ranges::none_of(substitutions.values, is_empty))
    return absl::OkStatus();
  ASSIGN_OR_RETURN(model::Placeholders placeholders,
                   model::Placeholders::Make(substitutions.names, substitutions.values));
  ASSIGN_OR_RETURN(
      const model::Condition condition,
      model::Condition::Parse(key_condition, ExpressionKind::kKeyCondition, &placeholders));
  return CheckNoEmptyOperand(condition.root());
}

}  // namespace

absl::StatusOr<RequestExpressions> ReadExpressions(const Field& request) {
  NameList legacy, modern;
  for (const absl::string_view name : kLegacyParameters) {
    if (request[name]) legacy.push_back(name);
  }
  for (const ExpressionKind kind : kExpressionKinds) {
    if (request[model::KindName(kind)]) modern.push_back(model::KindName(kind));
  }
  RETURN_IF_ERROR(CheckNotMixed(request, legacy, modern));
  ASSIGN_OR_RETURN(Substitutions substitutions, ReadSubstitutions(request, !modern.empty()));
  RequestExpressions result;
  if (legacy.empty() && modern.empty()) return result;
  Expressions& wire = result.wire.emplace();
  if (!modern.empty()) RETURN_IF_ERROR(ParseGiven(request, substitutions, result));
  if (!legacy.empty()) RETURN_IF_ERROR(TranslateLegacy(request, substitutions, result));
  RETURN_IF_ERROR(CheckKeyBounds(wire.key_condition(), substitutions));
  for (auto& [placeholder, name] : substitutions.names)
    (*wire.mutable_names())[placeholder] = std::move(name);
  wire.set_values(model::EncodeItem(substitutions.values));
  return result;
}

}  // namespace ringleader::dynamodb
