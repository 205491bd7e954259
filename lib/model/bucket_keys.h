// The key attributes of a bucket, which servers know too. They are a stored format
// (client/key_value/bucket_format.h).
#ifndef RINGLEADER_MODEL_BUCKET_KEYS_H_
#define RINGLEADER_MODEL_BUCKET_KEYS_H_

namespace ringleader::key_value {

inline constexpr const char* kBucketKey = "key";
inline constexpr const char* kBucketPartition = "bucket";
inline constexpr const char* kBucketPartitionValue = "keys";
// The placeholder of the present time in a write's condition, in seconds since 1970. The client's
// time lags by the delay of its link, so the leader raises the value to its own.
inline constexpr const char* kNowPlaceholder = ":ringleader_now";

// Returns whether a data.v1.Request reads one partition's share of a prefix of a hashed bucket.
template <typename Request>
bool IsHashedPrefixQuery(const Request& request) {
  return request.query().has_prefix() && request.query().expressions().key_condition().empty();
}

}  // namespace ringleader::key_value

#endif  // RINGLEADER_MODEL_BUCKET_KEYS_H_
