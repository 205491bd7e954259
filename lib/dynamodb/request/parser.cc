#include "dynamodb/request/parser.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/request/constraints.h"
#include "dynamodb/request/wording.h"
#include "model/json/json_reader.h"
#include "model/vector.h"

namespace ringleader::dynamodb {
namespace {

namespace ondemand = simdjson::ondemand;
using model::SerializationError;

// An item counts as one field. No request within DynamoDB's limits comes near this number.
constexpr size_t kFieldsMax = 50000;
// A longer body gets a parser of its own, so that a thread keeps little memory.
constexpr size_t kSharedParserBytesMax = 1 << 20;
constexpr auto kUnknownTypes = model::JsonReader::UnknownTypes::kIgnore;

absl::Status MalformedJson(simdjson::error_code error) {
  return SerializationError(
      absl::StrCat("The request body is not valid JSON: ", simdjson::error_message(error)));
}

// Converts the result of reading a field as `expected`.
absl::Status CheckRead(simdjson::error_code error, const Field& field, absl::string_view expected) {
  if (error == simdjson::SUCCESS) return absl::OkStatus();
  if (error != simdjson::INCORRECT_TYPE) return MalformedJson(error);
  return SerializationError(
      absl::StrCat("Unexpected value type: ", field.name.empty() ? "a list element" : field.name,
                   " must be ", expected));
}

// Tools send an empty list for a feature that they do not use.
absl::Status RefuseMember(const Shape& shape, ondemand::json_type type, ondemand::value json) {
  if (size_t count = 0; type == ondemand::json_type::array &&
                        json.count_elements().get(count) == simdjson::SUCCESS && count == 0)
    return absl::OkStatus();
  return ValidationError(
      absl::StrCat("Ringleader does not support the parameter ", shape.name, ": ", shape.advice));
}

// Returns the place at which `read`, the beginning of a body, ends.
std::string PlaceAfter(absl::string_view read) {
  return absl::StrCat("line ", std::ranges::count(read, '\n') + 1, " column ",
                      read.size() - (read.rfind('\n') + 1));
}

absl::Status NullMember(const Shape& shape, absl::string_view read) {
  const absl::string_view expected = shape.kind == Shape::Kind::kVector    ? "a sequence"
                                     : shape.kind == Shape::Kind::kInteger ? "i32"
                                                                           : "a string";
  return SerializationError(
      absl::StrCat("invalid type: null, expected ", expected, " at ", PlaceAfter(read)));
}

absl::Status ReadVector(ondemand::value json, Field& field) {
  ondemand::array array;
  RETURN_IF_ERROR(CheckRead(json.get_array().get(array), field, "a list"));
  model::JsonReader reader(kUnknownTypes);
  std::vector<float> floats;
  for (auto entry : array) {
    ondemand::value element;
    if (const auto error = std::move(entry).get(element)) return MalformedJson(error);
    if (floats.size() == model::kVectorDimensionsMax) {
      return ValidationError(
          absl::StrCat(field.name, " has more than ", model::kVectorDimensionsMax, " dimensions"));
    }
    std::optional<model::Decimal> decimal = model::JsonReader::PeekNumber(element);
    if (!decimal.has_value()) {
      const absl::StatusOr<model::AttributeValue> value = reader.ReadValue(element);
      if (!value.ok() && model::IsSerializationError(value.status())) return value.status();
      if (!value.ok() || !value->is_number()) return model::InvalidSearchVector();
      decimal = value->number();
    }
    const std::optional<float> number = model::FloatOf(*decimal);
    if (!number.has_value()) return model::InvalidSearchVector();
    floats.push_back(*number);
  }
  field.text = model::PackFloats(floats);
  return absl::OkStatus();
}

// FieldReader reads one document into Fields.
class FieldReader {
 public:
  FieldReader(absl::string_view operation, absl::string_view body)
      : operation_(operation), body_(body) {}

  absl::Status Read(const Shape& shape, ondemand::value json, Field& field);
  // The first attribute value that was well-formed but is not allowed.
  const absl::Status& refusal() const { return refusal_; }

 private:
  absl::Status ReadObject(ondemand::value json, Field& field);
  absl::Status ReadList(ondemand::value json, Field& field);
  template <typename T>
  absl::Status Keep(absl::StatusOr<T> read, Field& field, T& into);

  const absl::string_view operation_;
  const absl::string_view body_;
  size_t fields_ = 0;
  absl::Status refusal_;
};

absl::Status FieldReader::Read(const Shape& shape, ondemand::value json, Field& field) {
  if (++fields_ > kFieldsMax) {
    return ValidationError(absl::StrCat("The request has more than ", kFieldsMax, " parameters"));
  }
  ondemand::json_type type{};
  if (const auto error = json.type().get(type)) return MalformedJson(error);
  if (type == ondemand::json_type::null) {
    if (shape.is_strict) {
      const size_t start = json.raw_json_token().data() - body_.data();
      return NullMember(shape, body_.substr(0, start + absl::string_view("null").size()));
    }
    bool is_null = false;
    if (json.is_null().get(is_null) == simdjson::SUCCESS && is_null) return absl::OkStatus();
    return MalformedJson(simdjson::N_ATOM_ERROR);
  }
  if (shape.kind == Shape::Kind::kRefused) return RefuseMember(shape, type, json);
  field.shape = &shape;
  switch (shape.kind) {
    case Shape::Kind::kText:
    case Shape::Kind::kName:
    case Shape::Kind::kTable: {
      std::string_view text;
      RETURN_IF_ERROR(CheckRead(json.get_string().get(text), field, "a string"));
      field.text = text;
      return absl::OkStatus();
    }
    case Shape::Kind::kTime:
    case Shape::Kind::kInteger: {
      // Some SDKs write 5 as 5.0. DynamoDB drops the fraction.
      double number = 0;
      RETURN_IF_ERROR(CheckRead(json.get_double().get(number), field, "a number"));
      if (shape.kind == Shape::Kind::kTime) number = std::round(number * 1e6);
      field.number = static_cast<int64_t>(std::clamp(number, -9e18, 9e18));
      return absl::OkStatus();
    }
    case Shape::Kind::kBoolean:
      return CheckRead(json.get_bool().get(field.flag), field, "a boolean");
    case Shape::Kind::kList:
      return ReadList(json, field);
    case Shape::Kind::kVector:
      return ReadVector(json, field);
    case Shape::Kind::kItem:
      return Keep(model::JsonReader(kUnknownTypes).ReadMap(json), field, field.item);
    case Shape::Kind::kValue:
      return Keep(model::JsonReader(kUnknownTypes).ReadValue(json), field, field.value);
    case Shape::Kind::kStructure:
    case Shape::Kind::kMap:
    case Shape::Kind::kTableMap:
    case Shape::Kind::kRefused:
      break;
  }
  return ReadObject(json, field);
}

absl::Status FieldReader::ReadObject(ondemand::value json, Field& field) {
  ondemand::object object;
  RETURN_IF_ERROR(CheckRead(json.get_object().get(object), field, "an object"));
  const Shape& shape = *field.shape;
  const bool is_structure = shape.kind == Shape::Kind::kStructure;
  absl::flat_hash_set<std::string_view> keys;
  for (auto entry : object) {
    ondemand::field member;
    std::string_view name;
    if (const auto error = std::move(entry).get(member)) return MalformedJson(error);
    if (const auto error = member.unescaped_key().get(name)) return MalformedJson(error);
    Field child{.name = std::string(name)};
    const Shape* child_shape = is_structure ? shape.Find(child.name) : &shape.members.front();
    if (child_shape == nullptr) continue;
    RETURN_IF_ERROR(Read(*child_shape, member.value(), child));
    if (!child) continue;
    if (is_structure ? static_cast<bool>(field[child.name]) : !keys.insert(name).second) {
      return SerializationError(absl::StrCat("The request names ", child.name, " twice"));
    }
    field.children.push_back(std::move(child));
  }
  return absl::OkStatus();
}

absl::Status FieldReader::ReadList(ondemand::value json, Field& field) {
  ondemand::array array;
  RETURN_IF_ERROR(CheckRead(json.get_array().get(array), field, "a list"));
  for (auto entry : array) {
    ondemand::value element;
    if (const auto error = std::move(entry).get(element)) return MalformedJson(error);
    RETURN_IF_ERROR(Read(field.shape->members.front(), element, field.children.emplace_back()));
  }
  return absl::OkStatus();
}

// A refused value does not end the parse, because violated constraints are reported before it. The
// iterator of the enclosing object or array skips the rest of the value.
template <typename T>
absl::Status FieldReader::Keep(absl::StatusOr<T> read, Field& field, T& into) {
  if (read.ok()) {
    into = *std::move(read);
    return absl::OkStatus();
  }
  if (model::IsSerializationError(read.status())) return read.status();
  if (field.shape->defers_refusal) {
    field.refusal = read.status();
  } else if (refusal_.ok()) {
    refusal_ = ValueRefusal(operation_, field.name, read.status());
  }
  return absl::OkStatus();
}

absl::StatusOr<Field> ParseWith(ondemand::parser& parser, const Shape& input, std::string& body) {
  const size_t length = body.size();
  body.append(simdjson::SIMDJSON_PADDING, ' ');
  ondemand::document document;
  ondemand::value json;
  simdjson::error_code error = parser.iterate(body.data(), length, body.size()).get(document);
  if (error == simdjson::SUCCESS) error = document.get_value().get(json);
  if (error != simdjson::SUCCESS) return MalformedJson(error);
  const absl::string_view text(body.data(), length);
  FieldReader reader(input.name, text);
  Field request{.name = "the request"};
  RETURN_IF_ERROR(reader.Read(input, json, request));
  if (!request || document.current_location().error() != simdjson::OUT_OF_BOUNDS) {
    return MalformedJson(simdjson::TAPE_ERROR);
  }
  for (const Shape& member : input.members) {
    if (member.is_strict && !request[member.name])
      return ValidationError(
          absl::StrCat("missing field `", member.name, "` at ", PlaceAfter(text)));
  }
  RETURN_IF_ERROR(CheckConstraints(request));
  RETURN_IF_ERROR(reader.refusal());
  return request;
}

}  // namespace

absl::StatusOr<Field> ParseRequest(const Shape& input, std::string body) {
  if (body.size() > kSharedParserBytesMax) {
    ondemand::parser parser;
    return ParseWith(parser, input, body);
  }
  thread_local ondemand::parser parser;
  return ParseWith(parser, input, body);
}

}  // namespace ringleader::dynamodb
