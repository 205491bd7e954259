// A Shape describes a part of a request: its JSON type and the constraints of the API reference. A
// Field is that part of one request, as the parser has read it.
//
//   ASSIGN_OR_RETURN(const Field request, ParseRequest(list_tables_input, R"({"Limit": 5})"));
//   if (request["Limit"]) Use(request["Limit"].number);
//
// Both are values. A Field points to its Shape, which must outlive it.
#ifndef RINGLEADER_DYNAMODB_REQUEST_SHAPE_H_
#define RINGLEADER_DYNAMODB_REQUEST_SHAPE_H_

#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "model/attribute_value.h"

namespace ringleader::dynamodb {

struct Shape {
  enum class Kind : uint8_t {
    kText,
    kName,   // text of the characters that an index name may have
    kTable,  // the name or the ARN of a table
    kInteger,
    kTime,  // seconds since 1970 with a fraction; Field::number has microseconds
    kBoolean,
    kStructure,
    kList,
    kMap,
    kTableMap,  // a map whose keys are kTable
    kItem,
    kValue,
    kVector,   // a list of numbers; Field::text has them packed (model/vector.h)
    kRefused,  // a member of DynamoDB's model that Ringleader does not support
  };

  Kind kind = Kind::kText;
  // The name of a member. For the element of a list or map, the type name that messages show.
  absl::string_view name;
  // The members of a structure, or the one element shape of a list or map.
  std::vector<Shape> members;
  std::vector<absl::string_view> choices;  // of a text; empty: any text
  // The bounds of an integer's value, or of the length of anything else.
  int64_t min = std::numeric_limits<int64_t>::min();
  int64_t max = std::numeric_limits<int64_t>::max();
  bool is_required = false;
  // DynamoDB reports a violation of this shape without the value and with capitalized names.
  bool is_terse = false;
  // An invalid attribute value does not fail the request, but is left in Field::refusal.
  bool defers_refusal = false;
  // The member is required, and its absence or null is reported first, with a place in the body.
  bool is_strict = false;
  absl::string_view advice = {};  // of kRefused: the reason, or what to do instead

  Shape Required() &&;
  Shape Terse() &&;
  Shape DeferringRefusal() &&;
  Shape AtLeast(int64_t low) &&;
  Shape Between(int64_t low, int64_t high) &&;

  // Returns the member of a structure, or null.
  const Shape* Find(absl::string_view member) const;
};

struct Field {
  const Shape* shape = nullptr;  // null: the request does not have this field, or it is JSON null
  std::string name;              // of a member, or the key of a map entry
  std::string text;
  int64_t number = 0;
  bool flag = false;
  model::AttributeMap item;
  model::AttributeValue value;
  absl::Status refusal;         // see Shape::defers_refusal
  std::vector<Field> children;  // members, elements or entries, in the order of the request

  explicit operator bool() const { return shape != nullptr; }
  // Returns a member of a structure. If there is none, the result is absent and empty.
  const Field& operator[](absl::string_view member) const;
};

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_DYNAMODB_REQUEST_SHAPE_H_
