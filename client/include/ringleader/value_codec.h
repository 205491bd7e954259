// ValueCodec<T> converts between a C++ type and an attribute value.
//
//   strings, string views    S          std::vector<T>             L
//   integers, Decimal        N          std::map<std::string, T>   M
//   float, double            N          Item, a mapped struct      M (ringleader/mapping.h)
//   Binary                   B          std::set<T>                SS, NS or BS
//   bool                     BOOL       nullptr, std::nullopt      NULL
//   enums                    N          std::vector<std::byte>     B
//   std::chrono::sys_time    N, in seconds since 1970, as expiry needs it
//
// A floating-point number is stored as the shortest decimal that reads back as the same number, and
// is read as the nearest one. An integer is read only if it fits exactly. A conversion never
// aborts: it returns kValidation. To add a type, specialize ValueCodec with Encode and Decode.
#ifndef RINGLEADER_CLIENT_INCLUDE_RINGLEADER_VALUE_CODEC_H_
#define RINGLEADER_CLIENT_INCLUDE_RINGLEADER_VALUE_CODEC_H_

#include <charconv>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "model/item.h"
#include "ringleader/error.h"

namespace ringleader {

using model::AttributeType;
using model::AttributeValue;
using model::Decimal;
using model::Item;

// Bytes that are not text.
struct Binary {
  std::string bytes;
  friend bool operator==(const Binary&, const Binary&) = default;
  friend bool operator<(const Binary& a, const Binary& b) { return a.bytes < b.bytes; }
};

namespace codec_internal {

// The codecs of enums and times are fallbacks, so an application's own never conflict with them.
template <typename T>
struct FallbackCodec {
  static_assert(sizeof(T) == 0, "map this type with RINGLEADER_ITEM, or specialize ValueCodec");
};

}  // namespace codec_internal

template <typename T>
struct ValueCodec : codec_internal::FallbackCodec<T> {};

namespace codec_internal {

template <typename T, typename... Types>
concept OneOf = (std::same_as<T, Types> || ...);

// A char could mean a letter or a number, so it is not converted.
template <typename T>
concept Arithmetic = std::is_arithmetic_v<T> && !OneOf<T, bool, char>;

absl::Status WrongType(const AttributeValue& found, absl::string_view expected);
absl::Status DoesNotFit(const Decimal& number);
// These return `cause` as kValidation, with the place at which it occurred.
absl::Status InAttribute(absl::string_view name, const absl::Status& cause);
absl::Status InElement(size_t index, const absl::Status& cause);

absl::StatusOr<AttributeValue> NumberOf(const absl::StatusOr<Decimal>& number);
absl::StatusOr<AttributeValue> SetOfList(const absl::StatusOr<AttributeValue>& list);
absl::StatusOr<AttributeValue> ListOfSet(const AttributeValue& set);
absl::StatusOr<AttributeValue> SecondsOfTicks(int64_t ticks, std::chrono::nanoseconds tick);
// Drops a fraction of a tick.
absl::StatusOr<int64_t> TicksOfSeconds(const AttributeValue& seconds,
                                       std::chrono::nanoseconds tick);

template <typename T>
concept Enum = std::is_enum_v<T>;

template <Enum T>
struct FallbackCodec<T> {
  using Underlying = std::underlying_type_t<T>;
  using Number = std::conditional_t<std::is_signed_v<Underlying>, int64_t, uint64_t>;

  static absl::StatusOr<AttributeValue> Encode(T content) {
    return ValueCodec<Number>::Encode(static_cast<Number>(content));
  }
  static absl::StatusOr<T> Decode(const AttributeValue& value) {
    const absl::StatusOr<Number> number = ValueCodec<Number>::Decode(value);
    if (!number.ok()) return number.status();
    if (static_cast<Underlying>(*number) != *number) return DoesNotFit(value.number());
    return static_cast<T>(*number);
  }
};

template <typename Period>
struct FallbackCodec<std::chrono::sys_time<std::chrono::duration<int64_t, Period>>> {
  using Ticks = std::chrono::duration<int64_t, Period>;
  using Time = std::chrono::sys_time<Ticks>;

  static absl::StatusOr<AttributeValue> Encode(Time time) {
    return SecondsOfTicks(time.time_since_epoch().count(), Ticks(1));
  }
  static absl::StatusOr<Time> Decode(const AttributeValue& value) {
    const absl::StatusOr<int64_t> ticks = TicksOfSeconds(value, Ticks(1));
    if (!ticks.ok()) return ticks.status();
    return Time(Ticks(*ticks));
  }
};

// With an application's own codec for std::byte, a vector of them is a list.
template <typename T>
concept PlainByte =
    std::same_as<T, std::byte> && std::derived_from<ValueCodec<T>, FallbackCodec<T>>;

template <typename Container>
struct ListCodec {
  using Element = ValueCodec<typename Container::value_type>;

  static absl::StatusOr<AttributeValue> Encode(const Container& elements) {
    AttributeValue::List list;
    list.reserve(elements.size());
    for (const auto& element : elements) {
      absl::StatusOr<AttributeValue> value = Element::Encode(element);
      if (!value.ok()) return InElement(list.size(), value.status());
      list.push_back(*std::move(value));
    }
    return AttributeValue::FromList(std::move(list));
  }
  static absl::StatusOr<Container> Decode(const AttributeValue& value) {
    if (!value.is_list()) return WrongType(value, "L");
    Container elements;
    for (const AttributeValue& each : value.list()) {
      auto element = Element::Decode(each);
      if (!element.ok()) return InElement(elements.size(), element.status());
      elements.insert(elements.end(), *std::move(element));
    }
    return elements;
  }
};

}  // namespace codec_internal

template <codec_internal::OneOf<std::string, Binary, Decimal, bool, Item, AttributeValue> T>
struct ValueCodec<T> {
  static absl::StatusOr<AttributeValue> Encode(const T& content) {
    if constexpr (std::same_as<T, std::string>) return AttributeValue::String(content);
    if constexpr (std::same_as<T, Binary>) return AttributeValue::Binary(content.bytes);
    if constexpr (std::same_as<T, Decimal>) return AttributeValue::Number(content);
    if constexpr (std::same_as<T, bool>) return AttributeValue::Bool(content);
    if constexpr (std::same_as<T, Item>) return AttributeValue::FromMap(content);
    if constexpr (std::same_as<T, AttributeValue>) return content;
  }
  static absl::StatusOr<T> Decode(const AttributeValue& value) {
    using codec_internal::WrongType;
    if constexpr (std::same_as<T, std::string>) {
      if (!value.is_string()) return WrongType(value, "S");
      return value.string();
    } else if constexpr (std::same_as<T, Binary>) {
      if (!value.is_binary()) return WrongType(value, "B");
      return Binary{value.binary()};
    } else if constexpr (std::same_as<T, Decimal>) {
      if (!value.is_number()) return WrongType(value, "N");
      return value.number();
    } else if constexpr (std::same_as<T, bool>) {
      if (value.type() != AttributeType::kBool) return WrongType(value, "BOOL");
      return value.boolean();
    } else if constexpr (std::same_as<T, Item>) {
      if (!value.is_map()) return WrongType(value, "M");
      return value.map();
    } else {
      return value;
    }
  }
};

// Views and pointers cannot be decoded, because they would outlive the item.
template <codec_internal::OneOf<std::string_view, absl::string_view> T>
struct ValueCodec<T> {
  static absl::StatusOr<AttributeValue> Encode(T text) {
    return AttributeValue::String(std::string(text));
  }
};

template <codec_internal::OneOf<const char*, char*> T>
struct ValueCodec<T> {
  static absl::StatusOr<AttributeValue> Encode(const char* text) {
    if (text == nullptr) return MakeError(ErrorKind::kValidation, "the string is a null pointer");
    return AttributeValue::String(text);
  }
};

template <codec_internal::OneOf<std::nullptr_t, std::nullopt_t> T>
struct ValueCodec<T> {
  static absl::StatusOr<AttributeValue> Encode(T) { return AttributeValue::Null(); }
};

template <codec_internal::Arithmetic T>
struct ValueCodec<T> {
  static absl::StatusOr<AttributeValue> Encode(T number) {
    if constexpr (std::floating_point<T>) {
      return codec_internal::NumberOf(Decimal::FromFloating(number));
    } else {
      return codec_internal::NumberOf(Decimal::Parse(std::to_string(number)));
    }
  }
  // Decimal::ToDouble may miss the nearest number, so the conversion goes through the text.
  static absl::StatusOr<T> Decode(const AttributeValue& value) {
    if (!value.is_number()) return codec_internal::WrongType(value, "N");
    const std::string text = value.number().ToString();
    T number{};
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (error != std::errc() || *end != '\0') return codec_internal::DoesNotFit(value.number());
    return number;
  }
};

// A codec with IsAbsent has an empty state, which a missing attribute stands for.
template <typename T>
struct ValueCodec<std::optional<T>> {
  static bool IsAbsent(const std::optional<T>& content) { return !content.has_value(); }
  static absl::StatusOr<AttributeValue> Encode(const std::optional<T>& content) {
    return content.has_value() ? ValueCodec<T>::Encode(*content) : AttributeValue::Null();
  }
  static absl::StatusOr<std::optional<T>> Decode(const AttributeValue& value) {
    if (value.type() == AttributeType::kNull) return std::optional<T>();
    absl::StatusOr<T> content = ValueCodec<T>::Decode(value);
    if (!content.ok()) return content.status();
    return std::optional<T>(*std::move(content));
  }
};

template <typename T>
struct ValueCodec<std::vector<T>> : codec_internal::ListCodec<std::vector<T>> {};

template <codec_internal::PlainByte T>
struct ValueCodec<std::vector<T>> {
  static absl::StatusOr<AttributeValue> Encode(const std::vector<T>& bytes) {
    const auto* const first = reinterpret_cast<const char*>(bytes.data());
    return AttributeValue::Binary(std::string(first, first + bytes.size()));
  }
  static absl::StatusOr<std::vector<T>> Decode(const AttributeValue& value) {
    if (!value.is_binary()) return codec_internal::WrongType(value, "B");
    const auto* const first = reinterpret_cast<const T*>(value.binary().data());
    return std::vector<T>(first, first + value.binary().size());
  }
};

// DynamoDB has no empty sets: it removes the attribute together with the last element.
template <typename T>
struct ValueCodec<std::set<T>> {
  static bool IsAbsent(const std::set<T>& elements) { return elements.empty(); }
  static absl::StatusOr<AttributeValue> Encode(const std::set<T>& elements) {
    return codec_internal::SetOfList(codec_internal::ListCodec<std::set<T>>::Encode(elements));
  }
  static absl::StatusOr<std::set<T>> Decode(const AttributeValue& value) {
    const absl::StatusOr<AttributeValue> list = codec_internal::ListOfSet(value);
    if (!list.ok()) return list.status();
    return codec_internal::ListCodec<std::set<T>>::Decode(*list);
  }
};

template <typename T>
struct ValueCodec<std::map<std::string, T>> {
  static absl::StatusOr<AttributeValue> Encode(const std::map<std::string, T>& members) {
    Item map;
    for (const auto& [name, member] : members) {
      absl::StatusOr<AttributeValue> value = ValueCodec<T>::Encode(member);
      if (!value.ok()) return codec_internal::InAttribute(name, value.status());
      map.Set(name, *std::move(value));
    }
    return AttributeValue::FromMap(std::move(map));
  }
  static absl::StatusOr<std::map<std::string, T>> Decode(const AttributeValue& value) {
    if (!value.is_map()) return codec_internal::WrongType(value, "M");
    std::map<std::string, T> members;
    for (const model::Attribute& attribute : value.map()) {
      absl::StatusOr<T> member = ValueCodec<T>::Decode(attribute.value);
      if (!member.ok()) return codec_internal::InAttribute(attribute.name, member.status());
      members.emplace(attribute.name, *std::move(member));
    }
    return members;
  }
};

}  // namespace ringleader

#endif  // RINGLEADER_CLIENT_INCLUDE_RINGLEADER_VALUE_CODEC_H_
