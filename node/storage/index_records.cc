#include "node/storage/index_records.h"

#include "common/base/coding.h"
#include "node/storage/key_numbers.h"

namespace ringleader {
namespace {

constexpr size_t kChangeKeyBytes = 9;

constexpr char kIndexChangeSpace = static_cast<char>(model::KeySpace::kIndexChange);
constexpr char kIndexProgressSpace = static_cast<char>(model::KeySpace::kIndexProgress);

}  // namespace

std::string IndexChangeKey(uint64_t sequence) { return NumberedKey(kIndexChangeSpace, sequence); }

bool IsIndexChangeKey(absl::string_view key) {
  return !key.empty() && key.front() == kIndexChangeSpace;
}

absl::StatusOr<uint64_t> SequenceInChangeKey(absl::string_view key) {
  if (key.size() != kChangeKeyBytes) return absl::DataLossError("malformed key of an index change");
  return KeyNumberAt(key, 1);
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
  std::string key = NumberedKey(kIndexProgressSpace, index);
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
  return model::PartitionKeyRange(NumberedKey(kIndexProgressSpace, index));
}

}  // namespace ringleader
