// Opens the object store that an operator has named.
#ifndef RINGLEADER_COMMON_OBJECT_STORE_LOCATION_H_
#define RINGLEADER_COMMON_OBJECT_STORE_LOCATION_H_

#include <memory>
#include <string>

#include "common/object_store/object_store.h"
#include "common/object_store/s3_bucket.h"

namespace ringleader {

// `location` is a directory or s3://BUCKET/PREFIX. `s3` may be null, and otherwise outlives the
// store. Returns null for an empty location, and INVALID_ARGUMENT for a malformed one. Does not
// reach the store.
absl::StatusOr<std::unique_ptr<ObjectStore>> OpenObjectStore(const std::string& location,
                                                             AwsClient* s3,
                                                             const S3Protection& protection = {});

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_OBJECT_STORE_LOCATION_H_
