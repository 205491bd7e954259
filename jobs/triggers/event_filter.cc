// Patterns and records are both held as JSON trees, in the plain form of model/json.h.
#include "jobs/triggers/event_filter.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "model/item_codec.h"
#include "model/json.h"

namespace ringleader::triggers {
namespace {

using JsonValue = model::AttributeValue;
using JsonObject = model::AttributeMap;

constexpr int kPatternsMax = 5;
constexpr size_t kPatternBytesMax = 4096;
constexpr absl::string_view kAlternatives = "$or";

bool IsScalar(const JsonValue& value) {
  return !value.is_container() && !value.is_set() && !value.is_binary();
}

bool IsTextOperator(absl::string_view name) {
  return name == "prefix" || name == "suffix" || name == "equals-ignore-case";
}

bool IsNumericRange(const JsonValue& operand) {
  if (!operand.is_list() || (operand.list().size() != 2 && operand.list().size() != 4))
    return false;
  const JsonValue::List& terms = operand.list();
  for (size_t i = 0; i < terms.size(); i += 2) {
    if (!terms[i].is_string() || !terms[i + 1].is_number()) return false;
    const std::string& sign = terms[i].string();
    if (sign != "=" && sign != "<" && sign != "<=" && sign != ">" && sign != ">=") return false;
  }
  return true;
}

bool IsExclusion(const JsonValue& operand) {
  if (operand.is_list())
    return !operand.list().empty() &&
           std::all_of(operand.list().begin(), operand.list().end(), IsScalar);
  if (!operand.is_map()) return IsScalar(operand);
  const JsonObject& inner = operand.map();
  return inner.size() == 1 && IsTextOperator(inner.begin()->name) &&
         inner.begin()->value.is_string();
}

absl::Status CheckCondition(const JsonValue& condition) {
  if (IsScalar(condition)) return absl::OkStatus();
  if (!condition.is_map() || condition.map().size() != 1)
    return absl::InvalidArgumentError("a condition must be a value or an object with one operator");
  const auto& [name, operand] = *condition.map().begin();
  bool is_valid = false;
  if (IsTextOperator(name)) {
    is_valid = operand.is_string();
  } else if (name == "exists") {
    is_valid = operand.type() == model::AttributeType::kBool;
  } else if (name == "numeric") {
    is_valid = IsNumericRange(operand);
  } else if (name == "anything-but") {
    is_valid = IsExclusion(operand);
  } else {
    return absl::InvalidArgumentError(absl::StrCat("the operator ", name, " is not supported"));
  }
  if (is_valid) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("the operand of ", name, " is not supported"));
}

absl::Status CheckPattern(const JsonObject& pattern) {
  if (pattern.empty()) return absl::InvalidArgumentError("an object may not be empty");
  for (const auto& [name, rule] : pattern) {
    if (rule.is_map() && name != kAlternatives) {
      RETURN_IF_ERROR(CheckPattern(rule.map()));
      continue;
    }
    if (!rule.is_list() || rule.list().empty())
      return absl::InvalidArgumentError(absl::StrCat(name, " needs an array that is not empty"));
    for (const JsonValue& element : rule.list()) {
      if (name == kAlternatives && !element.is_map())
        return absl::InvalidArgumentError("$or needs an array of objects");
      RETURN_IF_ERROR(name == kAlternatives ? CheckPattern(element.map())
                                            : CheckCondition(element));
    }
  }
  return absl::OkStatus();
}

// A record holds an item's numbers as strings, so those count as numbers too.
bool IsInRange(const JsonValue::List& terms, const JsonValue& value) {
  if (!value.is_number() && !value.is_string()) return false;
  const absl::StatusOr<model::Decimal> number =
      value.is_number() ? value.number() : model::Decimal::Parse(value.string());
  if (!number.ok()) return false;
  for (size_t i = 0; i < terms.size(); i += 2) {
    const model::Decimal& bound = terms[i + 1].number();
    const char relation = *number == bound ? '=' : *number < bound ? '<' : '>';
    if (!absl::StrContains(terms[i].string(), relation)) return false;
  }
  return true;
}

// `value` is null if the field is missing. As in Lambda, an object counts as missing.
bool MeetsCondition(const JsonValue& condition, const JsonValue* value) {
  if (value != nullptr && value->is_list() && !value->list().empty()) {
    return std::any_of(value->list().begin(), value->list().end(),
                       [&](const JsonValue& each) { return MeetsCondition(condition, &each); });
  }
  const bool exists = value != nullptr && !value->is_container();
  if (!condition.is_map()) return exists && *value == condition;
  const model::Attribute& rule = *condition.map().begin();
  const JsonValue& operand = rule.value;
  if (rule.name == "exists") return exists == operand.boolean();
  if (!exists) return false;
  if (rule.name == "numeric") return IsInRange(operand.list(), *value);
  if (rule.name == "anything-but") {
    if (!operand.is_list()) return !MeetsCondition(operand, value);
    return std::find(operand.list().begin(), operand.list().end(), *value) == operand.list().end();
  }
  if (!value->is_string()) return false;
  if (rule.name == "prefix") return value->string().starts_with(operand.string());
  if (rule.name == "suffix") return value->string().ends_with(operand.string());
  return absl::EqualsIgnoreCase(value->string(), operand.string());
}

bool MatchesPattern(const JsonObject& pattern, const JsonValue* value);

// A name with dots is a path. An attribute's name may have dots too, so the longest name counts.
bool MatchesField(absl::string_view path, const JsonValue& rule, const JsonValue* holder) {
  if (holder != nullptr && holder->is_list() && !holder->list().empty()) {
    return std::ranges::any_of(
        holder->list(), [&](const JsonValue& each) { return MatchesField(path, rule, &each); });
  }
  const JsonValue* field = nullptr;
  for (size_t end = holder != nullptr && holder->is_map() ? path.size() : absl::string_view::npos;
       field == nullptr && end != absl::string_view::npos; end = path.substr(0, end).rfind('.')) {
    field = holder->map().Find(path.substr(0, end));
    if (field != nullptr && end < path.size())
      return MatchesField(path.substr(end + 1), rule, field);
  }
  if (rule.is_map()) return MatchesPattern(rule.map(), field);
  return std::ranges::any_of(
      rule.list(), [field](const JsonValue& each) { return MeetsCondition(each, field); });
}

bool MatchesPattern(const JsonObject& pattern, const JsonValue* value) {
  if (value != nullptr && value->is_list() && !value->list().empty()) {
    return std::any_of(value->list().begin(), value->list().end(),
                       [&](const JsonValue& each) { return MatchesPattern(pattern, &each); });
  }
  return std::all_of(pattern.begin(), pattern.end(), [value](const model::Attribute& rule) {
    if (rule.name != kAlternatives) return MatchesField(rule.name, rule.value, value);
    return std::ranges::any_of(rule.value.list(), [value](const JsonValue& each) {
      return MatchesPattern(each.map(), value);
    });
  });
}

JsonValue TypedValue(const JsonValue& value);

JsonValue TypedMembers(const JsonObject& members) {
  JsonObject typed;
  for (const auto& [name, value] : members) typed.Set(name, TypedValue(value));
  return JsonValue::FromMap(std::move(typed));
}

JsonValue ContentOfValue(const JsonValue& value) {
  using Type = model::AttributeType;
  if (value.is_map()) return TypedMembers(value.map());
  if (value.is_number()) return JsonValue::String(value.number().ToString());
  if (value.is_binary()) return JsonValue::String(absl::Base64Escape(value.binary()));
  if (value.type() == Type::kNull) return JsonValue::Bool(true);
  if (!value.is_list() && !value.is_set()) return value;
  JsonValue::List elements;
  if (value.is_list()) {
    for (const JsonValue& each : value.list()) elements.push_back(TypedValue(each));
  } else if (value.type() == Type::kNumberSet) {
    for (const model::Decimal& each : value.number_set())
      elements.push_back(JsonValue::String(each.ToString()));
  } else {
    const bool is_text = value.type() == Type::kStringSet;
    for (const std::string& each : value.byte_elements())
      elements.push_back(JsonValue::String(is_text ? each : absl::Base64Escape(each)));
  }
  return JsonValue::FromList(std::move(elements));
}

// Returns a value in DynamoDB's form, such as {"N": "12"}.
JsonValue TypedValue(const JsonValue& value) {
  JsonObject typed;
  typed.Set(model::TypeName(value.type()), ContentOfValue(value));
  return JsonValue::FromMap(std::move(typed));
}

// The items do not pass through text, because DynamoDB's form may nest deeper than the parser does.
absl::StatusOr<JsonValue> RecordTree(const dynamodb::RecordOrigin& origin,
                                     const data::v1::ChangeRecord& record) {
  data::v1::ChangeRecord bare = record;
  bare.clear_key();
  bare.clear_new_item();
  bare.clear_old_item();
  std::string json;
  RETURN_IF_ERROR(dynamodb::AppendRecordJson(origin, bare, json));
  ASSIGN_OR_RETURN(JsonObject tree, model::ItemFromPlainJson(json));
  JsonObject& change = tree.FindMutable("dynamodb")->map();
  const auto add = [&change](const char* name, const model::Item& item) {
    change.Set(name, TypedMembers(item));
  };
  ASSIGN_OR_RETURN(const int64_t bytes, dynamodb::VisitImages(record, add));
  change.Set("SizeBytes", JsonValue::Number(model::Decimal(bytes)));
  return JsonValue::FromMap(std::move(tree));
}

}  // namespace

absl::StatusOr<EventFilter> EventFilter::Parse(
    const google::protobuf::RepeatedPtrField<std::string>& patterns) {
  const auto is_long = [](const std::string& text) { return text.size() > kPatternBytesMax; };
  if (patterns.size() > kPatternsMax || std::any_of(patterns.begin(), patterns.end(), is_long)) {
    return absl::InvalidArgumentError(absl::StrCat("a trigger may have at most ", kPatternsMax,
                                                   " filters of ", kPatternBytesMax, " bytes"));
  }
  EventFilter filter;
  for (const std::string& text : patterns) {
    absl::StatusOr<JsonObject> pattern = model::ItemFromPlainJson(text);
    const absl::Status valid = pattern.ok() ? CheckPattern(*pattern) : pattern.status();
    if (!valid.ok()) {
      return absl::InvalidArgumentError(
          absl::StrCat("filter ", filter.patterns_.size() + 1, " is invalid: ", valid.message()));
    }
    filter.patterns_.push_back(*std::move(pattern));
  }
  return filter;
}

absl::StatusOr<bool> EventFilter::Matches(const dynamodb::RecordOrigin& origin,
                                          const data::v1::ChangeRecord& record) const {
  if (patterns_.empty()) return true;
  ASSIGN_OR_RETURN(const JsonValue tree, RecordTree(origin, record));
  return std::any_of(patterns_.begin(), patterns_.end(),
                     [&](const JsonObject& pattern) { return MatchesPattern(pattern, &tree); });
}

}  // namespace ringleader::triggers
