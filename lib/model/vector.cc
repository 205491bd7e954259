#include "model/vector.h"

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cmath>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "model/error.h"

namespace ringleader::model {

static_assert(std::endian::native == std::endian::little, "packed vectors are copied as they are");

std::optional<float> FloatOf(const Decimal& number) {
  constexpr double kRoundsToInfinity = 0x1.ffffffp127;
  const double value = number.ToDouble();
  if (std::abs(value) >= kRoundsToInfinity) return std::nullopt;
  return static_cast<float>(value);
}

std::optional<std::vector<float>> FloatsOf(const AttributeValue& list) {
  if (!list.is_list()) return std::nullopt;
  std::vector<float> floats;
  floats.reserve(list.list().size());
  for (const AttributeValue& element : list.list()) {
    if (!element.is_number()) return std::nullopt;
    const std::optional<float> value = FloatOf(element.number());
    if (!value.has_value()) return std::nullopt;
    floats.push_back(*value);
  }
  return floats;
}

AttributeValue ListOfFloats(absl::Span<const float> floats) {
  AttributeValue::List list;
  list.reserve(floats.size());
  std::array<char, 32> text;
  for (const float value : floats) {
    const char* const end = std::to_chars(text.data(), text.data() + text.size(), value).ptr;
    const absl::StatusOr<Decimal> number =
        Decimal::Parse(absl::string_view(text.data(), end - text.data()));
    CHECK(number.ok()) << "a float is not finite";
    list.push_back(AttributeValue::Number(*number));
  }
  return AttributeValue::FromList(std::move(list));
}

std::string PackFloats(absl::Span<const float> floats) {
  if (floats.empty()) return "";
  return {reinterpret_cast<const char*>(floats.data()), floats.size() * sizeof(float)};
}

void UnpackFloats(absl::string_view packed, std::vector<float>& floats) {
  floats.resize(packed.size() / sizeof(float));
  if (!floats.empty()) std::memcpy(floats.data(), packed.data(), floats.size() * sizeof(float));
}

std::vector<const KeyAttribute*> SearchAttributesOf(const IndexSchema& index) {
  std::vector<const KeyAttribute*> attributes = index.PartitionKey();
  for (const KeyAttribute& filter : index.vector->filters) attributes.push_back(&filter);
  return attributes;
}

absl::Status ValidateVectorItem(absl::string_view index, const VectorDefinition& vector,
                                const Item& item) {
  const auto invalid = [index](const auto&... cause) {
    return ValidationError(absl::StrCat("One or more parameter values were invalid. ", cause...,
                                        " IndexName: ", index));
  };
  for (const KeyAttribute& filter : vector.filters) {
    const AttributeValue* const value = item.Find(filter.name);
    if (value == nullptr || value->type() == filter.type) continue;
    return invalid("Type mismatch for SearchSchema attribute ", filter.name,
                   " Expected: ", TypeName(filter.type), " Actual: ", TypeName(value->type()));
  }
  const std::string& name = vector.attribute;
  const AttributeValue* const value = item.Find(name);
  if (value == nullptr) return absl::OkStatus();
  if (!value->is_list()) {
    return invalid("Invalid type for parameter ", name,
                   ", Expected: 32-bit floating point number list");
  }
  const AttributeValue::List& list = value->list();
  if (list.size() != vector.dimensions) {
    return invalid("Invalid size for parameter ", name, ", Expected: ", vector.dimensions,
                   ", Actual: ", list.size());
  }
  for (size_t i = 0; i < list.size(); ++i) {
    if (!list[i].is_number()) {
      return invalid(
          "Invalid type for parameter ", name, "[", i,
          "], Expected: 32-bit floating point number, Actual: ", TypeName(list[i].type()), ".");
    }
    if (FloatOf(list[i].number()).has_value()) continue;
    return invalid("Invalid value for parameter ", name, "[", i,
                   "], Expected: a 32-bit floating-point number");
  }
  return absl::OkStatus();
}

size_t BilledBytes(const TableSchema& table, const Item& item) {
  size_t bytes = 0;
  for (const Attribute& attribute : item) {
    const auto indexes_it = [&attribute](const IndexSchema& index) {
      return index.vector.has_value() && index.vector->attribute == attribute.name &&
             index.vector->dimensions == attribute.value.list().size();
    };
    const bool is_vector =
        attribute.value.is_list() && std::ranges::any_of(table.global_indexes, indexes_it);
    bytes += attribute.name.size() + (is_vector ? attribute.value.list().size() * sizeof(float)
                                                : ValueBytes(attribute.value));
  }
  return bytes;
}

absl::Status ValidateTopK(int64_t top_k) {
  if (top_k >= 1 && top_k <= kSearchMatchesMax) return absl::OkStatus();
  return ValidationError(absl::StrCat("Provided TopK value '", top_k,
                                      "' is out of valid range. The value must be between 1 and ",
                                      kSearchMatchesMax, " inclusive"));
}

absl::Status ValidateSearchVector(const VectorDefinition& vector, absl::Span<const float> query) {
  if (!std::ranges::all_of(query, [](float value) { return std::isfinite(value); }))
    return InvalidSearchVector();
  if (query.size() == vector.dimensions) return absl::OkStatus();
  return ValidationError(absl::StrCat("Input search vector dimension ", query.size(),
                                      " does not match vector index dimension ",
                                      vector.dimensions));
}

absl::Status InvalidSearchVector() {
  return ValidationError(
      "Search vector contains invalid values. All values in the search vector must be a 32-bit "
      "floating-point number attribute");
}

absl::Status SearchResultTooLarge() {
  return ValidationError(
      "The search results exceed 16 MB. Lower TopK, or select fewer attributes with "
      "ProjectionExpression");
}

absl::Status CheckIndexKind(bool is_vector, absl::string_view operation) {
  if (is_vector == (operation == "SearchVectors")) return absl::OkStatus();
  return ValidationError(absl::StrCat(operation, " operation not supported on this index type."));
}

}  // namespace ringleader::model
