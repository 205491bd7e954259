#include "model/codec/packed_item.h"

#include <cstdint>
#include <cstring>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "common/base/check.h"

namespace ringleader::model {
namespace {

static_assert(std::is_trivially_copyable_v<Decimal>);

constexpr uint8_t kLongCount = 255;

// The same walk measures and writes.
class Measure {
 public:
  void Raw(const void*, size_t size) { bytes_ += size; }
  size_t bytes() const { return bytes_; }

 private:
  size_t bytes_ = 0;
};

class Writer {
 public:
  explicit Writer(char* out) : at_(out) {}
  void Raw(const void* from, size_t size) {
    if (size > 0) std::memcpy(at_, from, size);
    at_ += size;
  }
  char* at() const { return at_; }

 private:
  char* at_;
};

template <typename Out>
void PutByte(Out& out, uint8_t byte) {
  out.Raw(&byte, 1);
}

template <typename Out>
void PutCount(Out& out, size_t count) {
  if (count < kLongCount) return PutByte(out, static_cast<uint8_t>(count));
  CHECK_LE(count, UINT32_MAX);
  PutByte(out, kLongCount);
  const auto number = static_cast<uint32_t>(count);
  out.Raw(&number, sizeof(number));
}

template <typename Out>
void PutBytes(Out& out, absl::string_view bytes) {
  PutCount(out, bytes.size());
  out.Raw(bytes.data(), bytes.size());
}

template <typename Out>
void PutNumber(Out& out, const Decimal& number) {
  out.Raw(&number, sizeof(number));
}

template <typename Out>
void PutMap(Out& out, const AttributeMap& map);

// Recursion is bounded: a value is at most 2 * kLevelsMax deep.
template <typename Out>
void PutValue(Out& out, const AttributeValue& value) {
  PutByte(out, static_cast<uint8_t>(value.type()));
  switch (value.type()) {
    case AttributeType::kString:
    case AttributeType::kBinary:
      return PutBytes(out, value.bytes());
    case AttributeType::kNumber:
      return PutNumber(out, value.number());
    case AttributeType::kBool:
      return PutByte(out, value.boolean() ? 1 : 0);
    case AttributeType::kNull:
      return;
    case AttributeType::kMap:
      return PutMap(out, value.map());
    case AttributeType::kList:
      PutCount(out, value.list().size());
      for (const AttributeValue& element : value.list()) PutValue(out, element);
      return;
    case AttributeType::kStringSet:
    case AttributeType::kBinarySet:
      PutCount(out, value.byte_elements().size());
      for (const std::string& element : value.byte_elements()) PutBytes(out, element);
      return;
    case AttributeType::kNumberSet:
      PutCount(out, value.number_set().size());
      for (const Decimal& element : value.number_set()) PutNumber(out, element);
      return;
  }
}

template <typename Out>
void PutMap(Out& out, const AttributeMap& map) {
  PutCount(out, map.size());
  for (const Attribute& attribute : map) {
    PutBytes(out, attribute.name);
    PutValue(out, attribute.value);
  }
}

}  // namespace

class PackedReader {
 public:
  explicit PackedReader(const char* at) : at_(at) {}

  // In the order in which the attributes were: sorted.
  void MapTo(AttributeMap* map) {
    const size_t count = Count();
    map->attributes_.clear();
    map->attributes_.reserve(count);
    for (size_t i = 0; i < count; ++i) map->attributes_.emplace_back(Next{*this});
  }

 private:
  // Becomes the next attribute where emplace_back wants it, instead of being moved there.
  struct Next {
    PackedReader& reader;
    operator Attribute() const {  // NOLINT(google-explicit-constructor)
      return Attribute{reader.Bytes(), reader.Value()};
    }
  };

  template <typename T>
  T Raw() {
    T value;
    std::memcpy(&value, at_, sizeof(value));
    at_ += sizeof(value);
    return value;
  }
  size_t Count() {
    const auto count = Raw<uint8_t>();
    return __builtin_expect(count == kLongCount, 0) ? Raw<uint32_t>() : count;
  }
  std::string Bytes() {
    const size_t size = Count();
    return std::string(Skip(size), size);
  }
  // Made in place: moving a string there costs 8 ns of 50 for an item of two attributes.
  template <AttributeType type>
  AttributeValue BytesValue() {
    const size_t size = Count();
    return AttributeValue(std::in_place_index<TypeIndex(type)>, Skip(size), size);
  }
  const char* Skip(size_t size) {
    const char* const begin = at_;
    at_ += size;
    return begin;
  }

  AttributeMap Map() {
    AttributeMap map;
    MapTo(&map);
    return map;
  }

  AttributeValue Value() {
    const auto type = static_cast<AttributeType>(Raw<uint8_t>());
    switch (type) {
      case AttributeType::kString:
        return BytesValue<AttributeType::kString>();
      case AttributeType::kBinary:
        return BytesValue<AttributeType::kBinary>();
      case AttributeType::kNumber:
        return AttributeValue::Number(Raw<Decimal>());
      case AttributeType::kBool:
        return AttributeValue::Bool(Raw<uint8_t>() != 0);
      case AttributeType::kNull:
        return AttributeValue::Null();
      case AttributeType::kMap:
        return AttributeValue::FromMap(Map());
      case AttributeType::kList:
        return AttributeValue::FromList(
            Elements<AttributeValue>([](PackedReader& reader) { return reader.Value(); }));
      case AttributeType::kStringSet:
        return *AttributeValue::StringSet(ByteElements());
      case AttributeType::kBinarySet:
        return *AttributeValue::BinarySet(ByteElements());
      case AttributeType::kNumberSet:
        return *AttributeValue::NumberSet(
            Elements<Decimal>([](PackedReader& reader) { return reader.Raw<Decimal>(); }));
    }
    CHECK(false) << "no packed value begins with byte " << static_cast<int>(type);
    return AttributeValue::Null();
  }

  template <typename T, typename Read>
  std::vector<T> Elements(Read read) {
    std::vector<T> elements;
    const size_t count = Count();
    elements.reserve(count);
    for (size_t i = 0; i < count; ++i) elements.push_back(read(*this));
    return elements;
  }
  std::vector<std::string> ByteElements() {
    return Elements<std::string>([](PackedReader& reader) { return reader.Bytes(); });
  }

  const char* at_;
};

size_t PackedBytes(const Item& item) {
  Measure measure;
  PutMap(measure, item);
  return measure.bytes();
}

char* PackItem(const Item& item, char* out) {
  Writer writer(out);
  PutMap(writer, item);
  return writer.at();
}

void PackedItem::UnpackTo(Item* item) const { PackedReader(begin_).MapTo(item); }

Item PackedItem::Unpack() const {
  Item item;
  UnpackTo(&item);
  return item;
}

}  // namespace ringleader::model
