// Attributes is a literal for an item, a key or the values of an expression.
//
//   ringleader::Attributes order = {{"id", 17},
//                                   {"price", 19.99},
//                                   {"notes", ringleader::List{"gift", true}},
//                                   {"address", ringleader::Attributes{{"city", "Oslo"}}}};
//
// A literal that cannot be stored, such as one with NaN or a repeated name, holds an error. A call
// that receives it returns that error and sends nothing. All types here are values.
#ifndef RINGLEADER_CLIENT_INCLUDE_RINGLEADER_ATTRIBUTES_H_
#define RINGLEADER_CLIENT_INCLUDE_RINGLEADER_ATTRIBUTES_H_

#include <initializer_list>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "ringleader/mapping.h"

namespace ringleader {

// A value of any type that has a ValueCodec.
class Literal {
 public:
  template <typename T>
  Literal(const T& content) : value_(ValueCodec<std::decay_t<const T>>::Encode(content)) {}

  const absl::StatusOr<AttributeValue>& value() const { return value_; }

 private:
  absl::StatusOr<AttributeValue> value_;
};

// A list whose elements may differ in type.
using List = std::vector<Literal>;

class Attributes {
 public:
  struct Entry {
    std::string name;
    Literal literal;
  };

  Attributes() : item_(Item()) {}
  Attributes(std::initializer_list<Entry> entries);
  Attributes(Item item) : item_(std::move(item)) {}
  template <MappedStruct T>
  Attributes(const T& object) : item_(ringleader::ToItem(object)) {}

  // Returns the item, for the calls of Client.
  const absl::StatusOr<Item>& item() const& { return item_; }
  absl::StatusOr<Item> item() && { return std::move(item_); }

 private:
  absl::StatusOr<Item> item_;
};

template <>
struct ValueCodec<Literal> {
  static absl::StatusOr<AttributeValue> Encode(const Literal& literal) { return literal.value(); }
};

template <>
struct ValueCodec<Attributes> {
  static absl::StatusOr<AttributeValue> Encode(const Attributes& map);
};

}  // namespace ringleader

#endif  // RINGLEADER_CLIENT_INCLUDE_RINGLEADER_ATTRIBUTES_H_
