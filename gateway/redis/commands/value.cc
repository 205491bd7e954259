#include "gateway/redis/commands/value.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>

#include "common/base/coding.h"

namespace ringleader::redis {
namespace {

// Fixed lengths bound the number of elements in a value, and so the memory of a decoded one.
void PutElement(absl::string_view element, std::string& bytes) {
  PutFixed32(static_cast<uint32_t>(element.size()), bytes);
  bytes.append(element.data(), element.size());
}

std::string TakeElement(Decoder& decoder) { return std::string(decoder.Bytes(decoder.Fixed32())); }

void TakeInto(Decoder& decoder, List& list) { list.push_back(TakeElement(decoder)); }

void TakeInto(Decoder& decoder, Set& set) { set.insert(set.end(), TakeElement(decoder)); }

void TakeInto(Decoder& decoder, SortedSet& set) {
  const auto score = std::bit_cast<double>(decoder.Fixed64());
  set.Put(TakeElement(decoder), std::isnan(score) ? 0 : score);
}

void TakeInto(Decoder& decoder, Hash& hash) {
  const std::string name = TakeElement(decoder);
  hash.Put(name, TakeElement(decoder));
}

template <size_t type>
std::optional<Value::Data> DecodeCollection(absl::string_view bytes) {
  Decoder decoder(bytes);
  std::variant_alternative_t<type, Value::Data> collection;
  while (decoder.remaining() > 0) TakeInto(decoder, collection);
  if (!decoder.ok()) return std::nullopt;
  return Value::Data(std::move(collection));
}

}  // namespace

const std::string* Hash::Find(const std::string& name) const {
  const auto found = fields_.find(name);
  return found == fields_.end() ? nullptr : &found->second.second;
}

bool Hash::Put(const std::string& name, std::string value) {
  const auto [field, is_new] = fields_.try_emplace(name, next_position_++, "");
  field->second.second = std::move(value);
  return is_new;
}

std::vector<Hash::Field> Hash::Fields() const {
  std::vector<std::pair<uint64_t, Field>> numbered;
  numbered.reserve(size());
  for (const auto& [name, field] : fields_)
    numbered.emplace_back(field.first, Field(name, field.second));
  std::sort(numbered.begin(), numbered.end());
  std::vector<Field> fields;
  fields.reserve(size());
  for (const auto& [position, field] : numbered) fields.push_back(field);
  return fields;
}

std::optional<double> SortedSet::Find(const std::string& member) const {
  const auto found = scores_.find(member);
  if (found == scores_.end()) return std::nullopt;
  return found->second;
}

void SortedSet::Put(const std::string& member, double score) {
  if (score == 0) score = 0;  // drops the sign of a negative zero
  const auto [known, is_new] = scores_.try_emplace(member, score);
  if (!is_new) entries_.erase({std::exchange(known->second, score), member});
  entries_.emplace_hint(entries_.end(), score, member);
}

bool SortedSet::Erase(const std::string& member) {
  const auto found = scores_.find(member);
  if (found == scores_.end()) return false;
  entries_.erase({found->second, found->first});
  scores_.erase(found);
  return true;
}

SortedSet::Entries SortedSet::Ranked() const {
  Entries ranked;
  ranked.reserve(size());
  for (const Entry& entry : entries_) ranked.push_back(&entry);
  return ranked;
}

bool Value::is_empty_collection() const {
  return !std::holds_alternative<std::string>(data) &&
         std::visit([](const auto& collection) { return collection.empty(); }, data);
}

absl::string_view TypeName(size_t type) {
  static constexpr std::array kNames = {"string", "list", "set", "zset", "hash"};
  static_assert(kNames.size() == std::variant_size_v<Value::Data>);
  return type < kNames.size() ? kNames[type] : "unknown";
}

std::string EncodeData(const Value::Data& data) {
  if (const auto* text = std::get_if<std::string>(&data)) return *text;
  std::string bytes;
  if (const auto* list = std::get_if<List>(&data)) {
    for (const std::string& element : *list) PutElement(element, bytes);
  } else if (const auto* set = std::get_if<Set>(&data)) {
    for (const std::string& member : *set) PutElement(member, bytes);
  } else if (const auto* sorted = std::get_if<SortedSet>(&data)) {
    for (const auto& [score, member] : sorted->entries()) {
      PutFixed64(std::bit_cast<uint64_t>(score), bytes);
      PutElement(member, bytes);
    }
  } else {
    for (const auto& [name, value] : std::get<Hash>(data).Fields()) {
      PutElement(name, bytes);
      PutElement(value, bytes);
    }
  }
  return bytes;
}

std::optional<Value::Data> DecodeData(size_t type, std::string bytes) {
  switch (type) {
    case 0:
      return Value::Data(std::move(bytes));
    case 1:
      return DecodeCollection<1>(bytes);
    case 2:
      return DecodeCollection<2>(bytes);
    case 3:
      return DecodeCollection<3>(bytes);
    case 4:
      return DecodeCollection<4>(bytes);
    default:
      return std::nullopt;
  }
}

}  // namespace ringleader::redis
