// The id by which a coordinator tells its data directory from a copy of it. Containers mount
// different directories at one path, and the first folder of each new volume may have the same
// inode, so the id has the directory's birth time. Ids are stored, and have one of these forms:
//
//   PATH, inode NUMBER, born TIME      the inode does not count, because it may not persist
//   PATH, inode NUMBER, born unknown   on FUSE or an overlay; only the path counts
//   PATH, inode NUMBER                 elsewhere without birth times, or from release 0.13
#ifndef RINGLEADER_COORDINATOR_CONTROL_DIRECTORY_ID_H_
#define RINGLEADER_COORDINATOR_CONTROL_DIRECTORY_ID_H_

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace ringleader::coordinator {

// Examines a directory of the real file system.
absl::StatusOr<std::string> DirectoryIdOf(const std::string& directory);
// Returns the last form of an id.
absl::string_view WithoutBirthTime(absl::string_view id);
bool IsSameDirectory(absl::string_view id, absl::string_view other);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_CONTROL_DIRECTORY_ID_H_
