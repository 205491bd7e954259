#include "dynamodb/request/shape.h"

#include <utility>

namespace ringleader::dynamodb {

Shape Shape::Required() && {
  is_required = true;
  return std::move(*this);
}

Shape Shape::Terse() && {
  is_terse = true;
  return std::move(*this);
}

Shape Shape::DeferringRefusal() && {
  defers_refusal = true;
  return std::move(*this);
}

Shape Shape::AtLeast(int64_t low) && {
  min = low;
  return std::move(*this);
}

Shape Shape::Between(int64_t low, int64_t high) && {
  min = low;
  max = high;
  return std::move(*this);
}

const Shape* Shape::Find(absl::string_view member) const {
  for (const Shape& each : members) {
    if (each.name == member) return &each;
  }
  return nullptr;
}

const Field& Field::operator[](absl::string_view member) const {
  for (const Field& child : children) {
    if (child.name == member) return child;
  }
  static const Field* const absent = new Field();
  return *absent;
}

}  // namespace ringleader::dynamodb
