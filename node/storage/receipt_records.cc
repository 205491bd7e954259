#include "node/storage/receipt_records.h"

#include "common/base/status.h"
#include "node/storage/key_numbers.h"

namespace ringleader {
namespace {

constexpr char kCallReceiptSpace = 0x1f;
constexpr char kReceiptRecordFormat = 1;
constexpr uint8_t kReceiptIsFirst = 1;
constexpr uint8_t kReceiptHasApplied = 2;
constexpr uint8_t kReceiptItemIsElsewhere = 4;

}  // namespace

std::string CallReceiptKey(ReceiptSeries series, uint64_t number) {
  std::string key = NumberedKey(kCallReceiptSpace, static_cast<uint64_t>(series));
  AppendKeyNumber(number, key);
  return key;
}

uint64_t NumberInCallReceiptKey(absl::string_view key) {
  return KeyNumberAt(key, 1 + kKeyNumberBytes);
}

model::KeyRange CallReceiptKeys() {
  return {std::string(1, kCallReceiptSpace), std::string(1, kCallReceiptSpace + 1)};
}

void AppendCallReceipt(const CallReceipt& receipt, std::string& to) {
  PutFixed64(receipt.call.id.first, to);
  PutFixed64(receipt.call.id.second, to);
  PutVarint(receipt.call.attempt, to);
  to.push_back(static_cast<char>((receipt.call.is_first ? kReceiptIsFirst : 0) |
                                 (receipt.has_applied ? kReceiptHasApplied : 0) |
                                 (receipt.item_place != 0 ? kReceiptItemIsElsewhere : 0)));
  PutVarint(receipt.slice, to);
  PutLengthPrefixed(receipt.response, to);
  receipt.item_place != 0 ? PutVarint(receipt.item_place, to) : PutLengthPrefixed(receipt.item, to);
}

absl::StatusOr<CallReceipt> DecodeCallReceipt(Decoder& decoder) {
  CallReceipt receipt;
  receipt.call.id.first = decoder.Fixed64();
  receipt.call.id.second = decoder.Fixed64();
  receipt.call.attempt = static_cast<uint32_t>(decoder.VarintUpTo(UINT32_MAX));
  const uint8_t flags = decoder.Byte();
  receipt.call.is_first = (flags & kReceiptIsFirst) != 0;
  receipt.has_applied = (flags & kReceiptHasApplied) != 0;
  receipt.slice = static_cast<uint32_t>(decoder.VarintUpTo(ReceiptSliceOf(UINT64_MAX)));
  receipt.response = decoder.LengthPrefixed();
  if ((flags & kReceiptItemIsElsewhere) != 0) {
    receipt.item_place = decoder.Varint();
  } else {
    receipt.item = decoder.LengthPrefixed();
  }
  if (!decoder.ok() || flags >= 2 * kReceiptItemIsElsewhere)
    return absl::DataLossError("malformed receipt");
  return receipt;
}

std::string BeginReceiptRecord(uint64_t index) {
  std::string bytes(1, kReceiptRecordFormat);
  PutVarint(index, bytes);
  return bytes;
}

absl::StatusOr<ReceiptRecord> DecodeReceiptRecord(absl::string_view bytes) {
  ReceiptRecord record;
  if (bytes.empty()) return record;
  Decoder decoder(bytes);
  if (decoder.Byte() != kReceiptRecordFormat) return absl::DataLossError("malformed receipts");
  record.index = decoder.Varint();
  while (decoder.remaining() > 0) {
    ASSIGN_OR_RETURN(const CallReceipt receipt, DecodeCallReceipt(decoder));
    record.receipts.push_back(receipt);
  }
  if (record.receipts.empty()) return absl::DataLossError("malformed receipts");
  return record;
}

}  // namespace ringleader
