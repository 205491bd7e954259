#include "node/storage/index_records.h"

#include "common/base/coding.h"

namespace ringleader {
namespace {

constexpr size_t kChangeKeyBytes = 9;

void AppendKeyNumber(uint64_t value, std::string& key) {
  for (int shift = 56; shift >= 0; shift -= 8) key.push_back(static_cast<char>(value >> shift));
}

std::string NumberedKey(model::KeySpace space, uint64_t number) {
  std::string key(1, static_cast<char>(space));
  AppendKeyNumber(number, key);
  return key;
}

}  // namespace

std::string IndexChangeKey(uint64_t sequence) {
  return NumberedKey(model::KeySpace::kIndexChange, sequence);
}

bool IsIndexChangeKey(absl::string_view key) {
  return !key.empty() && key.front() == static_cast<char>(model::KeySpace::kIndexChange);
}

absl::StatusOr<uint64_t> SequenceInChangeKey(absl::string_view key) {
  if (key.size() != kChangeKeyBytes) return absl::DataLossError("malformed key of an index change");
  uint64_t sequence = 0;
  for (const char byte : key.substr(1)) sequence = sequence << 8 | static_cast<uint8_t>(byte);
  return sequence;
}

std::string EncodeIndexChange(const IndexChange& change) {
  std::string bytes;
  PutVarint(change.table, bytes);
  PutLengthPrefixed(change.key, bytes);
  PutLengthPrefixed(change.entry, bytes);
  return bytes;
}

absl::StatusOr<IndexChange> DecodeIndexChange(absl::string_view bytes) {
  Decoder decoder(bytes);
  IndexChange change;
  change.table = decoder.Varint();
  change.key = decoder.LengthPrefixed();
  change.entry = decoder.LengthPrefixed();
  if (!decoder.AtEnd() || change.key.size() < model::kKeyPrefixBytes)
    return absl::DataLossError("malformed index change");
  return change;
}

std::string DeliveryMarkKey(uint64_t index, uint64_t shard) {
  std::string key = NumberedKey(model::KeySpace::kIndexProgress, index);
  AppendKeyNumber(shard, key);
  return key;
}

std::string EncodeDeliveryMark(uint64_t sequence) {
  std::string bytes;
  PutVarint(sequence, bytes);
  return bytes;
}

absl::StatusOr<uint64_t> DecodeDeliveryMark(absl::string_view bytes) {
  Decoder decoder(bytes);
  const uint64_t sequence = decoder.Varint();
  if (!decoder.AtEnd()) return absl::DataLossError("malformed delivery mark");
  return sequence;
}

std::string BackfillCursorKey(uint64_t index) { return DeliveryMarkKey(index, 0); }

std::string EncodeBackfillCursor(const BackfillCursor& cursor) {
  std::string bytes(1, cursor.done ? 1 : 0);
  PutLengthPrefixed(cursor.next, bytes);
  return bytes;
}

absl::StatusOr<BackfillCursor> DecodeBackfillCursor(absl::string_view bytes) {
  Decoder decoder(bytes);
  const uint8_t done = decoder.Byte();
  BackfillCursor cursor{.done = done == 1, .next = std::string(decoder.LengthPrefixed())};
  if (!decoder.AtEnd() || done > 1) return absl::DataLossError("malformed backfill cursor");
  return cursor;
}

model::KeyRange IndexProgressRange(uint64_t index) {
  return model::PartitionKeyRange(NumberedKey(model::KeySpace::kIndexProgress, index));
}

}  // namespace ringleader
