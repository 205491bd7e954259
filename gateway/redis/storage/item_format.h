// How a Redis key is stored as an item (docs/internals/redis.md). The format belongs to cluster
// version 5 and may not change. Thread-safe.
#ifndef RINGLEADER_GATEWAY_REDIS_STORAGE_ITEM_FORMAT_H_
#define RINGLEADER_GATEWAY_REDIS_STORAGE_ITEM_FORMAT_H_

#include <cstdint>
#include <optional>
#include <string>

#include "gateway/redis/commands/value.h"
#include "model/item.h"

namespace ringleader::redis {

inline constexpr const char* kSlotAttribute = "s";  // the partition key
inline constexpr const char* kSortAttribute = "k";
inline constexpr const char* kExpiryAttribute = "e";
// The attributes that ItemSummaryOf needs.
inline constexpr const char* kSummaryProjection = "s,k,h,n";

// Cursors range from this to just below twice as much, so JavaScript's numbers hold them exactly.
inline constexpr uint64_t kCursorMark = uint64_t{1} << 46;

// Returns the slot that Redis Cluster gives the key.
uint16_t SlotOfKey(absl::string_view key);

// Sets the key attributes of `item`.
void SetItemKey(absl::string_view key, model::Item& item);
// Returns nothing if the encoded value exceeds kValueBytesMax.
std::optional<model::Item> ItemOf(absl::string_view key, const Value& value);

// Both return nothing if the item has another format.
std::optional<Value> ValueOf(const model::Item& item);

struct ItemSummary {
  std::string key;
  size_t type = 0;
  int64_t expires_ms = 0;
  // A SCAN cursor that resumes at this item, or at an earlier one with the same slot and hash.
  uint64_t cursor = 0;
};
std::optional<ItemSummary> ItemSummaryOf(const model::Item& item);

// Returns the exclusive start key of a cursor, or nothing if ItemSummaryOf cannot have made it.
std::optional<model::Item> StartKeyOf(uint64_t cursor);

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_STORAGE_ITEM_FORMAT_H_
