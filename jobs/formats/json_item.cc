#include "jobs/formats/json_item.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>

#include "common/base/status.h"

namespace ringleader::records {
namespace {

using model::AttributeValue;

constexpr auto kPipelineTypes =
    std::to_array<std::pair<absl::string_view, absl::string_view>>({{"s", "S"},
                                                                    {"n", "N"},
                                                                    {"b", "B"},
                                                                    {"bOOL", "BOOL"},
                                                                    {"nULLValue", "NULL"},
                                                                    {"m", "M"},
                                                                    {"l", "L"},
                                                                    {"sS", "SS"},
                                                                    {"nS", "NS"},
                                                                    {"bS", "BS"}});

bool IsTypedAttribute(const model::Attribute& attribute) { return IsTypedValue(attribute.value); }

// Renames Data Pipeline's types. Returns false if the value is not in that notation. The parser has
// bounded the depth.
bool RenameTypes(AttributeValue& typed);

bool RenameTypesOfMembers(model::AttributeMap& map) {
  return std::ranges::all_of(map, [&map](const model::Attribute& member) {
    return RenameTypes(*map.FindMutable(member.name));
  });
}

bool RenameTypes(AttributeValue& typed) {
  if (!typed.is_map() || typed.map().size() != 1) return false;
  const auto* names = std::ranges::find(kPipelineTypes, typed.map().begin()->name,
                                        &decltype(kPipelineTypes)::value_type::first);
  if (names == kPipelineTypes.end()) return false;
  AttributeValue content = std::move(*typed.map().FindMutable(names->first));
  if (names->second == "M" && !(content.is_map() && RenameTypesOfMembers(content.map())))
    return false;
  if (names->second == "L" &&
      !(content.is_list() && std::ranges::all_of(content.list(), RenameTypes)))
    return false;
  typed.map() = {};
  typed.map().Set(names->second, std::move(content));
  return true;
}

bool HasOnlyTypedAttributes(const model::Item& plain) {
  return !plain.empty() && std::ranges::all_of(plain, IsTypedAttribute);
}

std::optional<model::Item> FromPipelineNotation(const model::Item& plain) {
  const auto is_map = [](const model::Attribute& each) { return each.value.is_map(); };
  if (plain.empty() || !std::ranges::all_of(plain, is_map)) return std::nullopt;
  model::Item renamed = plain;
  if (!RenameTypesOfMembers(renamed)) return std::nullopt;
  return renamed;
}

absl::StatusOr<model::Item> ReadAsTyped(const model::Item& plain) {
  std::string json;
  RETURN_IF_ERROR(model::AppendPlainJson(plain, &json));
  return model::ItemFromJson(json);
}

absl::StatusOr<model::Item> ReadTypedAttributes(model::Item item) {
  model::Item written;
  for (const model::Attribute& attribute : item) {
    if (IsTypedAttribute(attribute)) written.Set(attribute.name, attribute.value);
  }
  ASSIGN_OR_RETURN(const model::Item typed, ReadAsTyped(written));
  for (const model::Attribute& attribute : typed) item.Set(attribute.name, attribute.value);
  return item;
}

// Python writes NaN and Infinity although JSON lacks them, and the parser names neither.
absl::Status ExplainBadJson(absl::string_view json, const absl::Status& error) {
  bool is_quoted = false;
  for (size_t i = 0; i < json.size(); i += json[i] == '\\' ? 2 : 1) {
    is_quoted ^= json[i] == '"';
    if (!is_quoted && (json.substr(i, 3) == "NaN" || json.substr(i, 8) == "Infinity"))
      return absl::InvalidArgumentError(
          "NaN and Infinity are not numbers in JSON or DynamoDB; write null, or leave the "
          "attribute out");
  }
  return error;
}

}  // namespace

bool IsTypedValue(const AttributeValue& plain) {
  model::AttributeType type;
  return plain.is_map() && plain.map().size() == 1 &&
         model::TypeFromName(plain.map().begin()->name, &type);
}

bool LooksLikeDynamoDb(const model::Item& plain) {
  return HasOnlyTypedAttributes(plain) || FromPipelineNotation(plain).has_value();
}

absl::StatusOr<model::Item> ParseJsonItem(absl::string_view json, Notation notation,
                                          bool* is_mixed) {
  absl::StatusOr<model::Item> plain = model::ItemFromPlainJson(json);
  if (!plain.ok()) plain = ExplainBadJson(json, plain.status());
  if (notation == Notation::kPlain) return plain;
  if (!plain.ok() || HasOnlyTypedAttributes(*plain)) {
    absl::StatusOr<model::Item> typed = model::ItemFromJson(json);
    return typed.ok() || plain.ok() ? std::move(typed) : std::move(plain);
  }
  if (const auto renamed = FromPipelineNotation(*plain)) return ReadAsTyped(*renamed);
  if (std::ranges::none_of(*plain, IsTypedAttribute)) return plain;
  if (notation == Notation::kDynamoDb) return ReadTypedAttributes(*std::move(plain));
  *is_mixed = true;
  return plain;
}

}  // namespace ringleader::records
