#include "node/storage/key_order_records.h"

#include "common/base/coding.h"
#include "node/storage/key_numbers.h"

namespace ringleader {
namespace {

constexpr char kKeyOrderSpace = static_cast<char>(model::KeySpace::kKeyOrder);
constexpr char kKeyOrderFormat = 1;
constexpr size_t kKeyOrderTailAt = 1 + kKeyNumberBytes;

}  // namespace

std::string KeyOrderMarkKey(uint64_t table) { return NumberedKey(kKeyOrderSpace, table) + '\1'; }

std::string EncodeKeyOrderMark(const KeyOrderMark& mark) {
  std::string bytes(1, kKeyOrderFormat);
  PutFixed64(mark.swept.first, bytes);
  PutFixed64(mark.swept.last, bytes);
  PutLengthPrefixed(mark.unfilled, bytes);
  return bytes;
}

absl::StatusOr<KeyOrderMark> DecodeKeyOrderMark(absl::string_view bytes) {
  Decoder decoder(bytes);
  const bool is_known = decoder.Byte() == kKeyOrderFormat;
  KeyOrderMark mark;
  mark.swept.first = decoder.Fixed64();
  mark.swept.last = decoder.Fixed64();
  mark.unfilled = std::string(decoder.LengthPrefixed());
  if (!is_known || !decoder.AtEnd()) return absl::DataLossError("malformed mark of sorted keys");
  return mark;
}

std::string KeyOrderKey(absl::string_view item_key) {
  std::string key(item_key);
  key.front() = kKeyOrderSpace;
  return key.erase(kKeyOrderTailAt, sizeof(model::Token));
}

std::string ItemKeyOfOrder(absl::string_view order_key) {
  const uint64_t table = KeyNumberAt(order_key, 1);
  const absl::string_view tail = order_key.substr(kKeyOrderTailAt);
  std::string key = NumberedKey(static_cast<char>(model::KeySpace::kItem), table);
  AppendKeyNumber(model::TokenOf(table, tail), key);
  return key.append(tail.data(), tail.size());
}

// A tail begins with the type of its component, which is above the mark's byte.
model::KeyRange KeyOrderRange(const model::KeyPrefix& prefix) {
  const std::string table = NumberedKey(kKeyOrderSpace, prefix.table);
  if (prefix.head.empty()) return {table + '\2', model::PrefixEnd(table)};
  return model::PartitionKeyRange(table + prefix.head);
}

model::KeyRange KeyOrderRange(uint64_t first, uint64_t last) {
  return {NumberedKey(kKeyOrderSpace, first), model::PrefixEnd(NumberedKey(kKeyOrderSpace, last))};
}

}  // namespace ringleader
