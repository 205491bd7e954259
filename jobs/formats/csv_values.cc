#include "jobs/formats/csv_values.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "jobs/formats/json_item.h"

namespace ringleader::records {
namespace {

using model::AttributeType;
using model::AttributeValue;

// A set is a JSON array of strings or numbers.
absl::StatusOr<AttributeValue> SetOfList(const AttributeValue::List& list, AttributeType type) {
  std::string json = absl::StrCat("{\"", model::TypeName(type), "\":[");
  for (const AttributeValue& element : list) {
    const bool is_binary = element.is_binary() && type == AttributeType::kBinarySet;
    if (!element.is_string() && !element.is_number() && !is_binary)
      return absl::InvalidArgumentError("a set holds only strings or numbers");
    if (&element != &list.front()) json += ',';
    model::AppendJsonString(is_binary             ? absl::Base64Escape(element.binary())
                            : element.is_string() ? element.string()
                                                  : element.number().ToString(),
                            &json);
  }
  return model::ValueFromJson(json + "]}");
}

}  // namespace

absl::StatusOr<AttributeValue> ValueOfCell(const std::string& cell, AttributeType type) {
  const absl::string_view trimmed = absl::StripAsciiWhitespace(cell);
  std::string bytes;
  if (type == AttributeType::kString) return AttributeValue::String(cell);
  if (type == AttributeType::kNumber) {
    ASSIGN_OR_RETURN(const model::Decimal number, model::Decimal::Parse(trimmed));
    return AttributeValue::Number(number);
  }
  if (type == AttributeType::kBinary &&
      absl::Base64Unescape(absl::StripPrefix(trimmed, kBinaryCellPrefix), &bytes))
    return AttributeValue::Binary(std::move(bytes));
  if (bool flag = false; type == AttributeType::kBool && absl::SimpleAtob(trimmed, &flag))
    return AttributeValue::Bool(flag);
  if (type == AttributeType::kNull && absl::EqualsIgnoreCase(trimmed, "true"))
    return AttributeValue::Null();
  absl::StatusOr<model::Item> holder = model::ItemFromPlainJson(absl::StrCat("{\"v\":", cell, "}"));
  // AWS's console has written sets as { "x", "y" }.
  absl::string_view elements = trimmed;
  if (!holder.ok() && type >= AttributeType::kStringSet && absl::ConsumePrefix(&elements, "{") &&
      absl::ConsumeSuffix(&elements, "}"))
    holder = model::ItemFromPlainJson(absl::StrCat("{\"v\":[", elements, "]}"));
  if (holder.ok() && holder->size() == 1) {
    const AttributeValue& value = holder->begin()->value;
    if (value.type() == type) return value;
    if (value.is_list() && type >= AttributeType::kStringSet) return SetOfList(value.list(), type);
  }
  return absl::InvalidArgumentError(
      absl::StrCat("the cell is not of type ", model::TypeName(type)));
}

std::optional<AttributeValue> ValueOfBareCell(const std::string& cell) {
  if (absl::EqualsIgnoreCase(cell, "true")) return AttributeValue::Bool(true);
  if (absl::EqualsIgnoreCase(cell, "false")) return AttributeValue::Bool(false);
  const bool is_binary = absl::StartsWith(cell, kBinaryCellPrefix);
  absl::StatusOr<AttributeValue> value =
      ValueOfCell(cell, is_binary ? AttributeType::kBinary : AttributeType::kNumber);
  if (!value.ok()) return std::nullopt;
  // A row that was edited by hand may have a price such as 12.50, or a code such as 007.
  absl::string_view digits = cell;
  while (absl::StrContains(digits, '.') && absl::ConsumeSuffix(&digits, "0")) {
  }
  if (!is_binary && value->number().ToString() != absl::StripSuffix(digits, "."))
    return std::nullopt;
  return *std::move(value);
}

std::optional<AttributeValue> ValueOfTypedCell(absl::string_view cell,
                                               std::optional<AttributeType> type) {
  cell = absl::StripAsciiWhitespace(cell);
  const bool is_list = absl::StartsWith(cell, "[");
  if ((!is_list && !absl::StartsWith(cell, "{")) || !absl::StrContains(cell, ':'))
    return std::nullopt;
  absl::StatusOr<AttributeValue> value =
      model::ValueFromJson(absl::StrCat(is_list ? R"({"L":)" : R"({"M":)", cell, "}"));
  if (!value.ok()) value = model::ValueFromJson(cell);
  if (value.ok() && value->is_list() && type >= AttributeType::kStringSet)
    value = SetOfList(value->list(), *type);
  if (!value.ok() || (type.has_value() && value->type() != *type)) return std::nullopt;
  return *std::move(value);
}

bool HasTypedPart(const AttributeValue& plain) {
  if (plain.is_list()) return std::ranges::any_of(plain.list(), IsTypedValue);
  return plain.is_map() && std::ranges::any_of(plain.map(), IsTypedValue, &model::Attribute::value);
}

}  // namespace ringleader::records
