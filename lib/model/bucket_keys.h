// The key attributes of a bucket, which servers know too. They are a stored format
// (client/key_value/bucket_format.h).
#ifndef RINGLEADER_MODEL_BUCKET_KEYS_H_
#define RINGLEADER_MODEL_BUCKET_KEYS_H_

namespace ringleader::key_value {

inline constexpr const char* kBucketKey = "key";
inline constexpr const char* kBucketPartition = "bucket";
inline constexpr const char* kBucketPartitionValue = "keys";

}  // namespace ringleader::key_value

#endif  // RINGLEADER_MODEL_BUCKET_KEYS_H_
