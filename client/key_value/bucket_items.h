// The items of a bucket, and the conditions and errors that its calls share. Thread-safe.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_BUCKET_ITEMS_H_
#define RINGLEADER_CLIENT_KEY_VALUE_BUCKET_ITEMS_H_

#include <chrono>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "client/key_value/bucket_format.h"
#include "client/key_value/opened_table.h"
#include "common/env/clock.h"
#include "ringleader/bucket.h"

namespace ringleader::key_value {

// An expired item counts as missing, although it keeps its version until a node deletes it.
inline constexpr const char* kHasExpired = "expires BETWEEN :oldest AND :ringleader_now";
inline constexpr size_t kTransactionKeysMax = 100;

// Returns the key attributes of an item.
Item BucketItem(const OpenedTable& bucket, absl::string_view key);
Item BucketItem(const OpenedTable& bucket, absl::string_view key, absl::string_view value,
                std::chrono::milliseconds ttl, const Clock& clock);
AttributeValue ExpiryAfter(std::chrono::milliseconds ttl, const Clock& clock);

// Moves the value out of an item that was read at this version.
BucketEntry TakeBucketEntry(Item& item, ReadVersion version, const Clock& clock);

// Returns the values of kHasExpired, of which one is kNowPlaceholder.
Item ExpiredRange(const Clock& clock);
// Return the condition of a write. The version of a missing item requires that the key is missing.
WriteOptions RequireVersion(ReadVersion version, const Clock& clock);
WriteOptions RequirePresence(const Clock& clock);
// Returns the cause for which one of those has failed. No version stands for RequirePresence.
std::string FailedCondition(absl::string_view key, std::optional<ReadVersion> version);

template <typename... Parts>
absl::Status InvalidForBucket(const Parts&... parts) {
  return MakeError(ErrorKind::kValidation, absl::StrCat(parts...));
}
// `what` is "key" or "prefix".
absl::Status CheckBucketKey(const OpenedTable& bucket, absl::string_view key,
                            absl::string_view what = "key");
absl::Status CheckBucketValue(absl::string_view value, std::chrono::milliseconds ttl);
// Refuses a lifetime after which no node would delete the value.
absl::Status CheckExpires(const OpenedTable& bucket, std::chrono::milliseconds ttl);
// These add the bucket's name to an error. The second also explains an invalid key.
absl::Status InBucket(const OpenedTable& bucket, const absl::Status& error);
absl::Status ForKey(const OpenedTable& bucket, absl::string_view key, const absl::Status& error);

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_BUCKET_ITEMS_H_
