// The records that global indexes keep beside their entries. They need cluster version 4 and may
// not change.
//
//   key                                      value                     after a split
//   06 sequence (8, BE)                      IndexChange               delivered before the split
//   07 index id (8, BE) shard (8, BE)        delivery mark             copied to both children
//   07 index id (8, BE) 0 (8)                BackfillCursor            copied to both children
//
// Each value is wrapped in a StoredItem (records.h), which carries the format version and the time
// of its log entry. A shard is the id of the partition that sends changes. Decoders return
// DATA_LOSS for malformed bytes.
#ifndef RINGLEADER_NODE_STORAGE_INDEX_RECORDS_H_
#define RINGLEADER_NODE_STORAGE_INDEX_RECORDS_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "model/codec/key_codec.h"

namespace ringleader {

// A sequence is a log index followed by this many bits that count the changes within the entry. An
// entry has at most 32 MiB and a change more than 16 bytes.
inline constexpr int kChangeOrdinalBits = 21;

// Returns the highest sequence that the log entry at `index` can hold.
inline uint64_t LastSequenceOf(uint64_t index) { return ((index + 1) << kChangeOrdinalBits) - 1; }

// A put or delete of one entry of a global index. The views point into the encoded bytes.
struct IndexChange {
  uint64_t table = 0;
  absl::string_view key;    // of the entry; it holds the index id and the token
  absl::string_view entry;  // an encoded item; empty: delete
};

std::string IndexChangeKey(uint64_t sequence);
absl::StatusOr<uint64_t> SequenceInChangeKey(absl::string_view key);
bool IsIndexChangeKey(absl::string_view key);
std::string EncodeIndexChange(const IndexChange& change);
absl::StatusOr<IndexChange> DecodeIndexChange(absl::string_view bytes);

// A delivery mark is the highest sequence that this partition has applied from one shard.
std::string DeliveryMarkKey(uint64_t index, uint64_t shard);
std::string EncodeDeliveryMark(uint64_t sequence);
absl::StatusOr<uint64_t> DecodeDeliveryMark(absl::string_view bytes);

struct BackfillCursor {
  bool done = false;
  std::string next;  // the item key at which the backfill continues; empty: the first
};

std::string BackfillCursorKey(uint64_t index);
std::string EncodeBackfillCursor(const BackfillCursor& cursor);
absl::StatusOr<BackfillCursor> DecodeBackfillCursor(absl::string_view bytes);

// Returns the range that holds the marks and the cursor of an index.
model::KeyRange IndexProgressRange(uint64_t index);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_INDEX_RECORDS_H_
