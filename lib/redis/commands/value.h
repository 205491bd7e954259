// The values of Redis keys in memory, and their stored encoding (redis/format.md).
// Thread-compatible.
#ifndef RINGLEADER_REDIS_COMMANDS_VALUE_H_
#define RINGLEADER_REDIS_COMMANDS_VALUE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/string_view.h"
#include "redis/collections/bitmap.h"
#include "redis/collections/stream_log.h"

namespace ringleader::redis {

inline constexpr size_t kValueBytesMax = 4 << 20;     // of the encoding
inline constexpr size_t kStringBytesMax = 16 << 20;   // a string above kValueBytesMax has pages
inline constexpr size_t kSparseBytesMax = 512 << 20;  // a string that grows in place, as in Redis
inline constexpr int64_t kFieldExpiryMsMax = (int64_t{1} << 46) - 1;
inline constexpr size_t kKeyBytesMax = 64 << 10;

struct Value {
  // The index of an alternative is stored as the value's type, so the order may not change.
  using Data = std::variant<std::string, List, Set, SortedSet, Hash, StreamLog, Bitmap>;

  Data data;
  int64_t expires_ms = 0;  // since 1970; 0: never

  // Returns null unless the value is a hash in which a field has an expiry.
  const Hash* expiring_hash() const;
  // Returns when the key ceases to exist, by its own expiry or by that of its last field, or 0.
  int64_t ends_ms() const;
  // Returns the earliest expiry of the key or one of its fields, or 0.
  int64_t changes_ms() const;

  // A key whose collection is empty does not exist, unless it is a stream.
  bool is_empty_collection() const;
  // A string has no trees, unless it is a bitmap.
  absl::Span<Tree> trees();
  absl::Span<const Tree> trees() const { return const_cast<Value*>(this)->trees(); }
  // Returns the number of a collection's elements, or 1 for a string.
  size_t count() const;
  size_t bytes() const;
  // Returns the sum of Tree::MemoryBytes.
  size_t TreeMemoryBytes() const;
  PageSpace space() const { return trees().empty() ? PageSpace() : trees()[0].space(); }
  // Returns a copy that shares no stored page with this value.
  Value Duplicate() const;
};

inline bool IsExpired(int64_t expires_ms, int64_t now_ms) {
  return expires_ms != 0 && expires_ms < now_ms;
}

// Returns what a key counts for in the size of its database.
inline constexpr size_t kKeyOverheadBytes = 24;
size_t StoredBytes(absl::string_view key, const Value& value);

// Returns whether a tree of the value has more than one page.
bool HasSeveralPages(const Value& value);
// Returns whether the flat encoding is unfit for the value.
bool NeedsRoots(const Value& value);

// Returns the reply of TYPE for an index of Value::Data.
absl::string_view TypeName(size_t type);

// The flat encoding, which has no streams or bitmaps, and needs all pages.
std::string EncodeData(const Value::Data& data);
// Returns nothing if the type is unknown or the bytes are malformed.
std::optional<Value::Data> DecodeData(size_t type, std::string bytes);

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_COMMANDS_VALUE_H_
