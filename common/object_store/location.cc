#include "common/object_store/location.h"

#include "absl/strings/match.h"

namespace ringleader {

absl::StatusOr<std::unique_ptr<ObjectStore>> OpenObjectStore(const std::string& location) {
  if (location.empty()) return nullptr;
  if (absl::StrContains(location, "://"))
    return absl::InvalidArgumentError(location + " is not a directory");
  return NewDirectoryStore(PosixFileSystem(), location);
}

}  // namespace ringleader
