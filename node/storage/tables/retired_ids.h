// RetiredIds is the set of the ids that a partition will never serve again. Ids come from one
// counter, so the set is kept as ranges, and its size follows the live ids between them.
//
// Its record needs cluster version 9 and may not change:
//
//   01 "retired"   byte 1, (varint first - the previous range's last, varint last - first)*
//
// Not thread-safe: a value.
#ifndef RINGLEADER_NODE_STORAGE_TABLES_RETIRED_IDS_H_
#define RINGLEADER_NODE_STORAGE_TABLES_RETIRED_IDS_H_

#include <cstdint>
#include <string>

#include "absl/container/btree_map.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace ringleader {

class RetiredIds {
 public:
  static std::string Key();
  // Returns DATA_LOSS for malformed bytes.
  static absl::StatusOr<RetiredIds> Decode(absl::string_view bytes);
  std::string Encode() const;

  // Adds the ids from `first`, which is not 0, through `last`.
  void Add(uint64_t first, uint64_t last);
  bool Contains(uint64_t id) const;
  // Returns the last id of each range by its first one. No two ranges touch.
  const absl::btree_map<uint64_t, uint64_t>& ranges() const { return ranges_; }

 private:
  absl::btree_map<uint64_t, uint64_t> ranges_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_TABLES_RETIRED_IDS_H_
