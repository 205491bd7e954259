#include "redis/items/item_format.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/coding.h"
#include "common/crypto/digest.h"
#include "model/large_items.h"
#include "model/token.h"

namespace ringleader::redis {
namespace {

using model::AttributeValue;

constexpr const char* kHeaderAttribute = "h";
constexpr const char* kNameAttribute = "n";
constexpr char kFlatFormat = 1;
constexpr char kRootsFormat = 2;
constexpr char kExpiringFieldsFormat = 3;
constexpr char kSparseFormat = 4;
constexpr size_t kHeaderBytes = 10;
constexpr size_t kKeyHashBytes = 4;
// A longer key does not go into the sort key; its digest does.
constexpr size_t kShortKeyBytesMax = 512;
constexpr uint16_t kSlots = 16384;

static_assert(kCursorMark == uint64_t{kSlots} << 32);
static_assert(kValueBytesMax + kKeyBytesMax + 4096 <= model::kLargeItemBytesMax);

// CRC-16/XMODEM.
constexpr std::array<uint16_t, 256> kSlotCrcTable = [] {
  std::array<uint16_t, 256> table{};
  for (unsigned byte = 0; byte < table.size(); ++byte) {
    unsigned crc = byte << 8;
    for (int bit = 0; bit < 8; ++bit) crc = (crc << 1) ^ ((crc & 0x8000) != 0 ? 0x1021 : 0);
    table[byte] = static_cast<uint16_t>(crc);
  }
  return table;
}();

const std::string* BinaryOf(const model::Item& item, absl::string_view name) {
  const AttributeValue* const value = item.Find(name);
  return value != nullptr && value->is_binary() ? &value->binary() : nullptr;
}

const std::string* HeaderOf(const model::Item& item) {
  const std::string* const header = BinaryOf(item, kHeaderAttribute);
  const bool is_known = header != nullptr && header->size() == kHeaderBytes &&
                        (*header)[0] >= kFlatFormat && (*header)[0] <= kSparseFormat;
  return is_known ? header : nullptr;
}

AttributeValue SlotValue(uint32_t slot) {
  std::string bytes;
  PutFixed32(slot, bytes);
  return AttributeValue::Binary(std::move(bytes));
}

std::optional<model::Item> ItemWithData(absl::string_view key, const Value& value, char format,
                                        std::string data) {
  if (data.size() > kValueBytesMax) return std::nullopt;
  std::string header = {format, static_cast<char>(value.data.index())};
  PutFixed64(static_cast<uint64_t>(value.ends_ms()), header);
  model::Item item;
  SetItemKey(key, item);
  item.Set(kHeaderAttribute, AttributeValue::Binary(std::move(header)));
  item.Set(kDataAttribute, AttributeValue::Binary(std::move(data)));
  if (key.size() > kShortKeyBytesMax)
    item.Set(kNameAttribute, AttributeValue::Binary(std::string(key)));
  SetItemExpiry(value.ends_ms(), item);
  return item;
}

// Fills the trees of an empty value.
std::optional<Value> TakeRoots(int database, Decoder decoder, Value value) {
  const PageSpace space{database, decoder.Fixed32(), decoder.Fixed64()};
  for (Tree& tree : value.trees()) {
    std::optional<Page> root = DecodePage(decoder);
    if (!root.has_value()) return std::nullopt;
    tree = Tree(*std::move(root), space);
  }
  if (!decoder.AtEnd()) return std::nullopt;
  return value;
}

std::optional<Value> DecodeExpiringHash(int database, absl::string_view bytes) {
  Decoder decoder(bytes);
  const auto time = [&decoder] { return static_cast<int64_t>(decoder.Fixed64()); };
  const int64_t expires_ms = time();
  Hash::ExpiryBounds bounds{time(), time()};
  if (bounds.first_ms < 0) bounds = {1, bounds.last_ms, -std::max(bounds.first_ms, -INT64_MAX)};
  return TakeRoots(database, decoder, {Hash(bounds), expires_ms});
}

std::optional<Value> DecodeSparseBitmap(int database, absl::string_view bytes, int64_t expires_ms) {
  Decoder decoder(bytes);
  const Bitmap::Sparse sparse{decoder.Fixed64(), decoder.Fixed64()};
  return TakeRoots(database, decoder, {Bitmap(sparse), expires_ms});
}

// Writes what precedes the space and the roots, and returns the format.
char PutPreamble(const Value& value, std::string& data) {
  if (const Hash* const hash = value.expiring_hash()) {
    // A build that hides no fields takes a negative time for a past one, and erases them all.
    const auto [first_ms, last_ms, hidden_before_ms] = hash->expiry_bounds();
    for (const int64_t time_ms :
         {value.expires_ms, hidden_before_ms == 0 ? first_ms : -hidden_before_ms, last_ms})
      PutFixed64(static_cast<uint64_t>(time_ms), data);
    return kExpiringFieldsFormat;
  }
  const auto* const bitmap = std::get_if<Bitmap>(&value.data);
  if (bitmap == nullptr) return kRootsFormat;
  const std::optional<Bitmap::Sparse>& sparse = bitmap->sparse();
  if (!sparse.has_value()) return kRootsFormat;
  PutFixed64(sparse->length, data);
  PutFixed64(sparse->dense_chunks, data);
  return kSparseFormat;
}

std::optional<Value::Data> DecodeRoots(int database, size_t type, absl::string_view bytes) {
  std::optional<Value::Data> empty = type == Value::Data(StreamLog()).index() ? StreamLog()
                                     : type == Value::Data(Bitmap()).index()  ? Bitmap()
                                                                             : DecodeData(type, "");
  if (!empty.has_value()) return std::nullopt;
  std::optional<Value> value = TakeRoots(database, Decoder(bytes), {*std::move(empty)});
  if (!value.has_value()) return std::nullopt;
  return std::move(value->data);
}

}  // namespace

uint16_t SlotOfKey(absl::string_view key) {
  const size_t open = key.find('{');
  const size_t close = key.find('}', open);
  if (close != absl::string_view::npos && close > open + 1)
    key = key.substr(open + 1, close - open - 1);
  uint16_t crc = 0;
  for (const char byte : key)
    crc = static_cast<uint16_t>(crc << 8) ^ kSlotCrcTable[(crc >> 8) ^ static_cast<uint8_t>(byte)];
  return crc % kSlots;
}

void SetItemKey(absl::string_view key, model::Item& item) {
  std::string sort;
  PutFixed32(static_cast<uint32_t>(model::Xxh64(key, 0)), sort);
  if (key.size() <= kShortKeyBytesMax) {
    sort.append(1, 'k').append(key.data(), key.size());
  } else {
    sort.append(1, 'd').append(crypto::Sha256(key));
  }
  item.Set(kSortAttribute, AttributeValue::Binary(std::move(sort)));
  item.Set(kSlotAttribute, SlotValue(SlotOfKey(key)));
}

void SetItemExpiry(int64_t expires_ms, model::Item& item) {
  if (expires_ms != 0)
    item.Set(kExpiryAttribute, AttributeValue::Number(model::Decimal(expires_ms / 1000 + 1)));
}

std::optional<model::Item> ItemOf(absl::string_view key, const Value& value) {
  return ItemWithData(key, value, kFlatFormat, EncodeData(value.data));
}

std::optional<model::Item> ItemWithRoots(const Key& key, const Value& value,
                                         uint64_t stored_generation, Random& random,
                                         std::vector<Record>& records) {
  // A value that has shrunk leaves its space, and the sweeper removes the pages there.
  PageSpace space;
  if (HasSeveralPages(value)) {
    space = value.space();
    if (space.generation == 0) space = {key.database, SlotOfKey(key.name), random.Next() | 1};
    if (space.generation != stored_generation) records.push_back(OwnerRecord(space, key.name));
  }
  std::string data;
  const char format = PutPreamble(value, data);
  PutFixed32(space.slot, data);
  PutFixed64(space.generation, data);
  PageChanges changes;
  for (const Tree& tree : value.trees()) {
    const Page root = tree.Seal(random, changes);
    // A hash that has lost its last expiry also loses its second tree.
    if (tree.size() > 0 || !std::holds_alternative<Hash>(value.data)) EncodePage(root, data);
  }
  for (auto& [id, encoded] : changes.written) {
    Record& record = records.emplace_back(PageRecord({space, id}));
    record.data = std::move(encoded);
    if (record.data.size() > kValueBytesMax) return std::nullopt;
    record.holds_page = true;
  }
  for (const uint64_t id : changes.dropped) {
    if (space.generation != 0) records.emplace_back(PageRecord({space, id})).is_erased = true;
  }
  return ItemWithData(key.name, value, format, std::move(data));
}

std::optional<Value> ValueOf(int database, const model::Item& item) {
  const std::string* const header = HeaderOf(item);
  const std::string* const bytes = BinaryOf(item, kDataAttribute);
  if (header == nullptr || bytes == nullptr) return std::nullopt;
  if ((*header)[0] == kExpiringFieldsFormat) return DecodeExpiringHash(database, *bytes);
  const auto expires_ms = static_cast<int64_t>(LoadFixed64(header->data() + 2));
  if ((*header)[0] == kSparseFormat) return DecodeSparseBitmap(database, *bytes, expires_ms);
  const size_t type = static_cast<uint8_t>((*header)[1]);
  std::optional<Value::Data> data =
      (*header)[0] == kFlatFormat ? DecodeData(type, *bytes) : DecodeRoots(database, type, *bytes);
  if (!data.has_value()) return std::nullopt;
  return Value{*std::move(data), expires_ms};
}

std::optional<Value> PlaceholderOf(const model::Item& item) {
  const std::string* const header = HeaderOf(item);
  if (header == nullptr) return std::nullopt;
  return Value{std::string(), static_cast<int64_t>(LoadFixed64(header->data() + 2))};
}

std::optional<ItemSummary> ItemSummaryOf(const model::Item& item) {
  const std::string* const header = HeaderOf(item);
  const std::string* const slot = BinaryOf(item, kSlotAttribute);
  const std::string* const sort = BinaryOf(item, kSortAttribute);
  if (header == nullptr || slot == nullptr || sort == nullptr) return std::nullopt;
  if (slot->size() != sizeof(uint32_t) || sort->size() <= kKeyHashBytes) return std::nullopt;
  const std::string* const name = BinaryOf(item, kNameAttribute);
  return ItemSummary{.key = name != nullptr ? *name : sort->substr(kKeyHashBytes + 1),
                     .type = static_cast<uint8_t>((*header)[1]),
                     .expires_ms = static_cast<int64_t>(LoadFixed64(header->data() + 2)),
                     .cursor = kCursorMark | uint64_t{LoadFixed32(slot->data())} << 32 |
                               LoadFixed32(sort->data())};
}

std::optional<KeyWeight> KeyWeightOf(const model::Item& item) {
  std::optional<ItemSummary> summary = ItemSummaryOf(item);
  const std::string* const data = BinaryOf(item, kDataAttribute);
  if (!summary.has_value() || data == nullptr) return std::nullopt;
  KeyWeight weight{.name = std::move(summary->key),
                   .bytes = data->size(),
                   .ends_ms = summary->expires_ms,
                   .is_volatile = summary->expires_ms != 0};
  if (HeaderOf(item)->front() != kFlatFormat) {
    const std::optional<Value> value = ValueOf(0, item);
    if (!value.has_value()) return std::nullopt;
    weight.bytes = value->bytes();
    weight.is_volatile = value->expires_ms != 0;
    weight.space = value->space();
  }
  weight.bytes += kKeyOverheadBytes + weight.name.size();
  return weight;
}

std::optional<model::Item> StartKeyOf(uint64_t cursor) {
  if (cursor == 0) return std::nullopt;
  std::string hash;
  PutFixed32(static_cast<uint32_t>(cursor), hash);
  model::Item key;
  key.Set(kSlotAttribute, SlotValue((cursor >> 32) % kSlots));
  key.Set(kSortAttribute, AttributeValue::Binary(std::move(hash)));
  return key;
}

}  // namespace ringleader::redis
