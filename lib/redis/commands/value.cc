#include "redis/commands/value.h"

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

void TakeInto(Decoder& decoder, List& list) { list.Push(false, TakeElement(decoder)); }

void TakeInto(Decoder& decoder, Set& set) { set.Put(TakeElement(decoder)); }

void TakeInto(Decoder& decoder, SortedSet& set) {
  const auto score = std::bit_cast<double>(decoder.Fixed64());
  set.Put(TakeElement(decoder), std::isnan(score) ? 0 : score);
}

void TakeInto(Decoder& decoder, Hash& hash) {
  const std::string name = TakeElement(decoder);
  hash.Put(name, TakeElement(decoder));
}

// Returns the stored type of an alternative of Value::Data.
template <typename Alternative, size_t type = 0>
constexpr size_t StoredTypeOf() {
  if constexpr (std::is_same_v<Alternative, std::variant_alternative_t<type, Value::Data>>) {
    return type;
  } else {
    return StoredTypeOf<Alternative, type + 1>();
  }
}

template <typename Alternative>
std::optional<Value::Data> DecodeCollection(absl::string_view bytes) {
  Decoder decoder(bytes);
  Alternative collection;
  while (decoder.remaining() > 0) TakeInto(decoder, collection);
  if (!decoder.ok()) return std::nullopt;
  return Value::Data(std::move(collection));
}

int64_t EarlierExpiry(int64_t a_ms, int64_t b_ms) {
  return a_ms == 0 || b_ms == 0 ? a_ms + b_ms : std::min(a_ms, b_ms);
}

}  // namespace

const Hash* Value::expiring_hash() const {
  const auto* const hash = std::get_if<Hash>(&data);
  return hash != nullptr && hash->expiring_fields() > 0 ? hash : nullptr;
}

int64_t Value::ends_ms() const {
  const Hash* const hash = expiring_hash();
  if (hash == nullptr || hash->expiring_fields() < hash->all().size()) return expires_ms;
  return EarlierExpiry(expires_ms, hash->expiry_bounds().last_ms);
}

int64_t Value::changes_ms() const {
  const Hash* const hash = expiring_hash();
  return hash == nullptr ? expires_ms : EarlierExpiry(expires_ms, hash->expiry_bounds().first_ms);
}

bool Value::is_empty_collection() const {
  return count() == 0 && !std::holds_alternative<StreamLog>(data);
}

absl::Span<Tree> Value::trees() {
  const auto trees_of = [](auto& alternative) {
    if constexpr (std::is_same_v<decltype(alternative), std::string&>) {
      return absl::Span<Tree>();
    } else {
      return alternative.trees();
    }
  };
  return std::visit(trees_of, data);
}

size_t Value::count() const {
  if (const auto* hash = std::get_if<Hash>(&data)) return hash->size();
  return trees().empty() || std::holds_alternative<Bitmap>(data) ? 1 : trees()[0].size();
}

size_t Value::bytes() const {
  if (const auto* text = std::get_if<std::string>(&data)) return text->size();
  size_t sum = 0;
  for (const Tree& tree : trees()) sum += tree.bytes();
  return sum;
}

size_t Value::TreeMemoryBytes() const {
  size_t sum = 0;
  for (const Tree& tree : trees()) sum += tree.MemoryBytes();
  return sum;
}

Value Value::Duplicate() const {
  Value copy = *this;
  if (space().generation == 0) return copy;
  for (Tree& tree : copy.trees()) tree = tree.CopyOf({0, tree.size()});
  return copy;
}

bool HasSeveralPages(const Value& value) {
  return !std::all_of(value.trees().begin(), value.trees().end(),
                      [](const Tree& tree) { return tree.is_one_page(); });
}

bool NeedsRoots(const Value& value) {
  return std::holds_alternative<StreamLog>(value.data) ||
         std::holds_alternative<Bitmap>(value.data) || value.expiring_hash() != nullptr ||
         HasSeveralPages(value);
}

// A flat collection counts by its encoding, so that the nodes need not decode it.
size_t StoredBytes(absl::string_view key, const Value& value) {
  const bool is_flat = !value.trees().empty() && !NeedsRoots(value);
  return kKeyOverheadBytes + key.size() + (is_flat ? EncodeData(value.data).size() : value.bytes());
}

absl::string_view TypeName(size_t type) {
  static constexpr std::array kNames = {"string", "list",   "set",   "zset",
                                        "hash",   "stream", "string"};
  static_assert(kNames.size() == std::variant_size_v<Value::Data>);
  return type < kNames.size() ? kNames[type] : "unknown";
}

std::string EncodeData(const Value::Data& data) {
  if (const auto* text = std::get_if<std::string>(&data)) return *text;
  std::string bytes;
  if (const auto* list = std::get_if<List>(&data)) {
    for (const Entry* const entry : list->elements().Range(list->all()))
      PutElement(entry->value, bytes);
  } else if (const auto* set = std::get_if<Set>(&data)) {
    for (const absl::string_view member : set->Members()) PutElement(member, bytes);
  } else if (const auto* sorted = std::get_if<SortedSet>(&data)) {
    for (const auto& [score, member] : sorted->Range(sorted->all())) {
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
    case StoredTypeOf<std::string>():
      return Value::Data(std::move(bytes));
    case StoredTypeOf<List>():
      return DecodeCollection<List>(bytes);
    case StoredTypeOf<Set>():
      return DecodeCollection<Set>(bytes);
    case StoredTypeOf<SortedSet>():
      return DecodeCollection<SortedSet>(bytes);
    case StoredTypeOf<Hash>():
      return DecodeCollection<Hash>(bytes);
    default:
      return std::nullopt;
  }
}

}  // namespace ringleader::redis
