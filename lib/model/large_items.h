// The reserved tables, in which the Redis gateway keeps its keys, and the larger items that they
// may hold. They need cluster version 5. Thread-safe.
#ifndef RINGLEADER_MODEL_LARGE_ITEMS_H_
#define RINGLEADER_MODEL_LARGE_ITEMS_H_

#include <cstddef>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/string_view.h"
#include "model/item.h"

namespace ringleader::model {

// No table of a user can have a colon in its name.
inline constexpr absl::string_view kReservedTablePrefix = "ringleader:";
inline constexpr absl::string_view kTableIsReserved =
    "This table is reserved: only the Redis port can use it";

inline bool IsReservedTable(absl::string_view name) {
  return absl::StartsWith(name, kReservedTablePrefix);
}

// Bounds both the size and the encoding of an item in a table with `large_items`.
inline constexpr size_t kLargeItemBytesMax = (4 << 20) + (128 << 10);

// Checks an item as ValidateItem does, but allows kLargeItemBytesMax.
absl::Status ValidateLargeItem(const Item& item);

}  // namespace ringleader::model

#endif  // RINGLEADER_MODEL_LARGE_ITEMS_H_
