// How a Redis key is stored as an item (redis/format.md). The flat format belongs to
// cluster version 5, the format with roots to version 7, that with expiring fields to version 9,
// and that of sparse bitmaps to version 10. None may change. Thread-safe.
#ifndef RINGLEADER_REDIS_ITEMS_ITEM_FORMAT_H_
#define RINGLEADER_REDIS_ITEMS_ITEM_FORMAT_H_

#include <cstdint>
#include <optional>
#include <string>

#include "model/item.h"
#include "redis/items/records.h"

namespace ringleader::redis {

inline constexpr const char* kSlotAttribute = "s";  // the partition key
inline constexpr const char* kSortAttribute = "k";
inline constexpr const char* kDataAttribute = "v";
inline constexpr const char* kExpiryAttribute = "e";
// The attributes that ItemSummaryOf needs.
inline constexpr const char* kSummaryProjection = "s,k,h,n";

// Cursors range from this to just below twice as much, so JavaScript's numbers hold them exactly.
inline constexpr uint64_t kCursorMark = uint64_t{1} << 46;

// Returns the slot that Redis Cluster gives the key.
uint16_t SlotOfKey(absl::string_view key);

// Sets the key attributes of `item`.
void SetItemKey(absl::string_view key, model::Item& item);
// Makes the nodes delete the item after that time, unless it is 0.
void SetItemExpiry(int64_t expires_ms, model::Item& item);
// Returns the flat item of a value that is no stream, or nothing if the encoded value exceeds
// kValueBytesMax.
std::optional<model::Item> ItemOf(absl::string_view key, const Value& value);

// Returns the item of a value that NeedsRoots. Adds the records that must be committed with
// it. Returns nothing if a page exceeds kValueBytesMax.
std::optional<model::Item> ItemWithRoots(const Key& key, const Value& value,
                                         uint64_t stored_generation, Random& random,
                                         std::vector<Record>& records);

// Both return nothing if the item has another format.
std::optional<Value> ValueOf(int database, const model::Item& item);

// Returns an empty string that ends when the item's key does. It needs only kHeaderProjection.
inline constexpr const char* kHeaderProjection = "h";
std::optional<Value> PlaceholderOf(const model::Item& item);

struct ItemSummary {
  std::string key;
  size_t type = 0;
  int64_t expires_ms = 0;
  // A SCAN cursor that resumes at this item, or at an earlier one with the same slot and hash.
  uint64_t cursor = 0;
};
std::optional<ItemSummary> ItemSummaryOf(const model::Item& item);

// The facts about a key that its database's size limit needs.
struct KeyWeight {
  std::string name;
  uint64_t bytes = 0;  // as StoredBytes, so including its pages
  int64_t ends_ms = 0;
  bool is_volatile = false;  // it has an expiry of its own
  PageSpace space;           // without the database
};
// Returns nothing for a record or an unknown format.
std::optional<KeyWeight> KeyWeightOf(const model::Item& item);

// Returns the exclusive start key of a cursor, or nothing for 0. Any number is a position.
std::optional<model::Item> StartKeyOf(uint64_t cursor);

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_ITEMS_ITEM_FORMAT_H_
