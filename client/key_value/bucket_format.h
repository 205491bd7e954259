// The attributes of a bucket's items. Thread-safe.
//
// This is a stored format, and must not change:
//
//   key      S        the partition key of a hashed bucket, and the sort key of an ordered one
//   bucket   S        only in an ordered bucket: its partition key, which is always "keys"
//   value    B, S, N  Put writes B, and Increment writes N
//   expires  N        the expiry attribute; missing if the lifetime is unlimited
//
// A kept key has a further attribute (model/kept_key.h).
#ifndef RINGLEADER_CLIENT_KEY_VALUE_BUCKET_FORMAT_H_
#define RINGLEADER_CLIENT_KEY_VALUE_BUCKET_FORMAT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "common/env/clock.h"
#include "model/bucket_keys.h"
#include "ringleader/bucket_feed.h"
#include "ringleader/client.h"

namespace ringleader::key_value {

inline constexpr const char* kBucketValue = "value";
inline constexpr const char* kBucketExpiry = "expires";

// Moves the value out of the item. A missing or null value is empty, and a value of a type other
// than B, S or N is its plain JSON.
std::string TakeBucketValue(Item& item);

// Nodes take an older expiry time for a mistake, and keep the item (docs/expiry.md).
inline constexpr int64_t kExpiredForMsMax = int64_t{5} * 365 * 24 * 3600 * 1000;

// Returns the milliseconds from 1970 until the item expires, if it ever does.
std::optional<int64_t> ExpiryMillis(const Item& item, absl::string_view attribute,
                                    const Clock& clock);
// Returns the milliseconds until the item expires, which are not positive if it has expired.
// Returns infinity if it never does.
double MillisToExpiry(const Item& item, absl::string_view attribute, const Clock& clock);

// The value of a key as it is stored, whether or not it has expired.
struct StoredValue {
  static StoredValue Take(Item& item, const Clock& clock);
  std::optional<ExpiryTime> expires_at() const;
  friend bool operator==(const StoredValue&, const StoredValue&) = default;

  std::string value;
  std::optional<int64_t> expires_ms;
};

// Takes the key and the value of an item, which may have only its key.
using StoredEntry = std::pair<std::string, StoredValue>;
absl::StatusOr<StoredEntry> TakeStoredEntry(Item& item, const Clock& clock);
absl::StatusOr<StoredEntry> DecodeStoredEntry(absl::string_view encoded, const Clock& clock);

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_BUCKET_FORMAT_H_
