#include "common/object_store/location.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "common/object_store/s3_bucket.h"

namespace ringleader {

absl::StatusOr<std::unique_ptr<ObjectStore>> OpenObjectStore(const std::string& location,
                                                             AwsClient* s3,
                                                             const S3Protection& protection) {
  if (location.empty()) return nullptr;
  if (!absl::StrContains(location, "://")) return NewDirectoryStore(PosixFileSystem(), location);
  absl::string_view path = location;
  if (!absl::ConsumePrefix(&path, "s3://"))
    return absl::InvalidArgumentError(location + " is neither a directory nor s3://BUCKET/PREFIX");
  if (s3 == nullptr) return absl::InvalidArgumentError(location + " needs --s3-endpoint");
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(absl::StripSuffix(path, "/"), absl::MaxSplits('/', 1));
  RETURN_IF_ERROR(S3Bucket::Validate(parts.first, parts.second));
  return std::make_unique<S3Bucket>(*s3, parts.first,
                                    parts.second.empty() ? "" : parts.second + "/", protection);
}

}  // namespace ringleader
