// Bodies of DynamoDB API requests. The first byte chooses the operation. A body is refused with a
// client error, or its items can be stored and its expressions are what a node will accept.
#include <string>
#include <vector>

#include "dynamodb/errors.h"
#include "dynamodb/request/expressions.h"
#include "dynamodb/request/inputs.h"
#include "dynamodb/request/parser.h"
#include "model/expression/expression.h"
#include "model/item_codec.h"
#include "simdjson.h"
#include "tests/fuzz/fuzz.h"

namespace ringleader::dynamodb {
namespace {

void CheckRefusal(const absl::Status& status) {
  const ErrorType type = TypeOf(status);
  CHECK(type == ErrorType::kValidation || type == ErrorType::kSerialization) << status.ToString();
  simdjson::dom::parser parser;
  CHECK(parser.parse(ErrorBody(status)).error() == simdjson::SUCCESS) << status.ToString();
}

void CheckExpressions(const Field& request) {
  const absl::StatusOr<RequestExpressions> expressions = ReadExpressions(request);
  if (!expressions.ok()) return CheckRefusal(expressions.status());
  if (!expressions->wire.has_value()) return;
  const data::v1::Expressions& wire = *expressions->wire;
  const auto values = model::DecodeItem(wire.values());
  CHECK(values.ok()) << values.status().ToString();
  const auto placeholders =
      model::Placeholders::Make({wire.names().begin(), wire.names().end()}, *values);
  CHECK(placeholders.ok()) << placeholders.status().ToString();
}

void CheckField(const Field& field) {
  if (!field) return;
  CHECK(model::IsUtf8(field.text));
  if (field.shape->kind == Shape::Kind::kItem) {
    const auto decoded = model::DecodeItem(model::EncodeItem(field.item));
    CHECK(decoded.ok() && *decoded == field.item);
  }
  if (field.shape->kind == Shape::Kind::kStructure) {
    for (const Shape& member : field.shape->members)
      CHECK(!member.is_required || field[member.name]);
    if (field.shape->Find("ExpressionAttributeNames") != nullptr) CheckExpressions(field);
  }
  for (const Field& child : field.children) CheckField(child);
}

}  // namespace
}  // namespace ringleader::dynamodb

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace dynamodb = ringleader::dynamodb;
  ringleader::fuzz::Input input(ringleader::fuzz::View(data, size));
  const std::vector<dynamodb::Shape>& operations = dynamodb::OperationInputs();
  const dynamodb::Shape& operation = operations[input.Below(operations.size())];
  const auto request = dynamodb::ParseRequest(operation, std::string(input.Rest()));
  request.ok() ? dynamodb::CheckField(*request) : dynamodb::CheckRefusal(request.status());
  return 0;
}
