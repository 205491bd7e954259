// The items of a bucket, and the conditions and errors that its calls share. Thread-safe.
//
// This is a stored format, and must not change:
//
//   key      S        the partition key of a hashed bucket, and the sort key of an ordered one
//   bucket   S        only in an ordered bucket: its partition key, which is always "keys"
//   value    B, S, N  Put writes B, and Increment writes N
//   expires  N        the expiry attribute; missing if the lifetime is unlimited
#ifndef RINGLEADER_CLIENT_KEY_VALUE_BUCKET_ITEMS_H_
#define RINGLEADER_CLIENT_KEY_VALUE_BUCKET_ITEMS_H_

#include <chrono>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/env/clock.h"
#include "ringleader/bucket.h"

namespace ringleader::key_value {

inline constexpr const char* kBucketKey = "key";
inline constexpr const char* kBucketPartition = "bucket";
inline constexpr const char* kBucketPartitionValue = "keys";
inline constexpr const char* kBucketValue = "value";
inline constexpr const char* kBucketExpiry = "expires";
// An expired item counts as missing, although it keeps its version until a node deletes it.
inline constexpr const char* kHasExpired = "expires BETWEEN :oldest AND :now";
inline constexpr size_t kTransactionKeysMax = 100;

// Returns the key attributes of an item.
Item BucketItem(const BucketHandle& bucket, absl::string_view key);
Item BucketItem(const BucketHandle& bucket, absl::string_view key, absl::string_view value,
                std::chrono::milliseconds ttl, const Clock& clock);
AttributeValue ExpiryAfter(std::chrono::milliseconds ttl, const Clock& clock);
// Moves the value out of the item.
absl::StatusOr<std::string> TakeBucketValue(Item& item);

// Returns the values of kHasExpired.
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
absl::Status CheckBucketKey(const BucketHandle& bucket, absl::string_view key,
                            absl::string_view what = "key");
absl::Status CheckBucketValue(absl::string_view value, std::chrono::milliseconds ttl);
// These add the bucket's name to an error. The second also explains an invalid key.
absl::Status InBucket(const BucketHandle& bucket, const absl::Status& error);
absl::Status ForKey(const BucketHandle& bucket, absl::string_view key, const absl::Status& error);

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_BUCKET_ITEMS_H_
