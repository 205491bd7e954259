// Reads attributes as C++ types, and maps structs to items.
//
//   absl::StatusOr<double> price = ringleader::Get<double>(item, "price");
//
//   struct Message { std::string room; int64_t at; std::optional<std::string> text; };
//   RINGLEADER_ITEM(Message, room, at, text);
//   absl::StatusOr<Message> message = ringleader::FromItem<Message>(item);
//
// An empty std::optional or std::set corresponds to a missing attribute. Every other member needs
// its attribute. Attributes without a member are ignored, so putting the struct back drops them.
// Errors are kValidation, and name the attribute.
#ifndef RINGLEADER_CLIENT_INCLUDE_RINGLEADER_MAPPING_H_
#define RINGLEADER_CLIENT_INCLUDE_RINGLEADER_MAPPING_H_

#include <concepts>
#include <type_traits>
#include <utility>

#include "ringleader/value_codec.h"

// Maps up to 64 public members of a default-constructible struct to attributes of the same names.
// Write it after the struct, in the struct's namespace.
#define RINGLEADER_ITEM(Type, ...)                                               \
  void RingleaderVisitMembers(std::type_identity<Type>, auto& ringleader_object, \
                              auto&& ringleader_visit) {                         \
    RINGLEADER_RESCAN_64(RINGLEADER_VISIT_EACH(__VA_ARGS__))                     \
  }                                                                              \
  static_assert(std::default_initializable<Type>)

// A macro cannot call itself, so each step leaves a call that the next scan expands.
#define RINGLEADER_VISIT_EACH(member, ...)             \
  ringleader_visit(#member, ringleader_object.member); \
  __VA_OPT__(RINGLEADER_VISIT_REST RINGLEADER_NO_ARGUMENTS(__VA_ARGS__))
#define RINGLEADER_VISIT_REST() RINGLEADER_VISIT_EACH
#define RINGLEADER_NO_ARGUMENTS ()
#define RINGLEADER_RESCAN_64(...) \
  RINGLEADER_RESCAN_16(           \
      RINGLEADER_RESCAN_16(RINGLEADER_RESCAN_16(RINGLEADER_RESCAN_16(__VA_ARGS__))))
#define RINGLEADER_RESCAN_16(...) \
  RINGLEADER_RESCAN_4(RINGLEADER_RESCAN_4(RINGLEADER_RESCAN_4(RINGLEADER_RESCAN_4(__VA_ARGS__))))
#define RINGLEADER_RESCAN_4(...) \
  RINGLEADER_RESCAN(RINGLEADER_RESCAN(RINGLEADER_RESCAN(__VA_ARGS__)))
#define RINGLEADER_RESCAN(...) __VA_ARGS__

namespace ringleader {
namespace codec_internal {

struct IgnoreMember {
  void operator()(const char*, const auto&) const {}
};

template <typename T>
concept MayBeAbsent = requires(const T& content) {
  ValueCodec<T>::IsAbsent(content);
};

}  // namespace codec_internal

template <typename T>
concept MappedStruct = requires(T& object) {
  RingleaderVisitMembers(std::type_identity<T>(), object, codec_internal::IgnoreMember());
};

// Returns one attribute of the item as a T.
template <typename T>
absl::StatusOr<T> Get(const Item& item, absl::string_view name) {
  const AttributeValue* const value = item.Find(name);
  if (value == nullptr) {
    if constexpr (codec_internal::MayBeAbsent<T>) return T();
    return codec_internal::InAttribute(name, absl::NotFoundError("missing from the item"));
  }
  absl::StatusOr<T> content = ValueCodec<T>::Decode(*value);
  if (!content.ok()) return codec_internal::InAttribute(name, content.status());
  return content;
}

template <MappedStruct T>
absl::StatusOr<Item> ToItem(const T& object) {
  Item item;
  absl::Status status;
  const auto store = [&]<typename Member>(const char* name, const Member& member) {
    if constexpr (codec_internal::MayBeAbsent<Member>) {
      if (ValueCodec<Member>::IsAbsent(member)) return;
    }
    absl::StatusOr<AttributeValue> value = ValueCodec<Member>::Encode(member);
    if (!value.ok()) return status.Update(codec_internal::InAttribute(name, value.status()));
    item.Set(name, *std::move(value));
  };
  RingleaderVisitMembers(std::type_identity<T>(), object, store);
  if (!status.ok()) return status;
  return item;
}

template <MappedStruct T>
absl::StatusOr<T> FromItem(const Item& item) {
  T object{};
  absl::Status status;
  const auto load = [&]<typename Member>(const char* name, Member& member) {
    absl::StatusOr<Member> content = ringleader::Get<Member>(item, name);
    if (!content.ok()) return status.Update(content.status());
    member = *std::move(content);
  };
  RingleaderVisitMembers(std::type_identity<T>(), object, load);
  if (!status.ok()) return status;
  return object;
}

// Lets generic code return plain items.
template <std::same_as<Item> T>
absl::StatusOr<Item> FromItem(Item item) {
  return item;
}

template <MappedStruct T>
struct ValueCodec<T> {
  static absl::StatusOr<AttributeValue> Encode(const T& object) {
    absl::StatusOr<Item> item = ringleader::ToItem(object);
    if (!item.ok()) return item.status();
    return AttributeValue::FromMap(*std::move(item));
  }
  static absl::StatusOr<T> Decode(const AttributeValue& value) {
    if (!value.is_map()) return codec_internal::WrongType(value, "M");
    return FromItem<T>(value.map());
  }
};

}  // namespace ringleader

#endif  // RINGLEADER_CLIENT_INCLUDE_RINGLEADER_MAPPING_H_
