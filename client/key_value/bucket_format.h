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

#include <string>

#include "model/bucket_keys.h"
#include "ringleader/client.h"

namespace ringleader::key_value {

inline constexpr const char* kBucketValue = "value";
inline constexpr const char* kBucketExpiry = "expires";

// Moves the value out of the item. A missing or null value is empty, and a value of a type other
// than B, S or N is its plain JSON.
std::string TakeBucketValue(Item& item);

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_BUCKET_FORMAT_H_
