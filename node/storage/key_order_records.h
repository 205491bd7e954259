// The records that list the keys of a hashed bucket in order (node/prefixes.md). They need cluster
// version 14 and may not change. Each replica writes its own, so they are not replicated state.
//
//   key                           value
//   1e table (8, BE) 01           byte 1, fixed64 first and last swept token, the unfilled key
//   1e table (8, BE) item's tail  empty
//
// Pure functions. The decoder returns DATA_LOSS for malformed bytes.
#ifndef RINGLEADER_NODE_STORAGE_KEY_ORDER_RECORDS_H_
#define RINGLEADER_NODE_STORAGE_KEY_ORDER_RECORDS_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "model/codec/key_prefix.h"

namespace ringleader {

// The progress of one table's records.
struct KeyOrderMark {
  model::TokenRange swept;    // no record has a token outside it
  std::string unfilled = {};  // the items from this key on may lack their records; empty: none does
  friend bool operator==(const KeyOrderMark&, const KeyOrderMark&) = default;
};

std::string KeyOrderMarkKey(uint64_t table);
std::string EncodeKeyOrderMark(const KeyOrderMark& mark);
absl::StatusOr<KeyOrderMark> DecodeKeyOrderMark(absl::string_view bytes);

// These convert between the key of an item and that of its record.
std::string KeyOrderKey(absl::string_view item_key);
std::string ItemKeyOfOrder(absl::string_view order_key);

// Returns the records of a prefix, without the mark.
model::KeyRange KeyOrderRange(const model::KeyPrefix& prefix);
// Returns the records and the marks of the tables from `first` through `last`.
model::KeyRange KeyOrderRange(uint64_t first, uint64_t last);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_KEY_ORDER_RECORDS_H_
