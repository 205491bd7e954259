#include "coordinator/control/directory_id.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include <filesystem>
#include <tuple>

#include "absl/strings/str_cat.h"

namespace ringleader::coordinator {
namespace {

constexpr absl::string_view kInodeMark = ", inode ";
constexpr absl::string_view kBirthMark = ", born ";

bool MayChangeInodes(const std::string& path) {
  struct statfs mount = {};
  return statfs(path.c_str(), &mount) == 0 &&
         (mount.f_type == FUSE_SUPER_MAGIC || mount.f_type == OVERLAYFS_SUPER_MAGIC);
}

// Returns an empty string if the id has none.
absl::string_view BirthTimeIn(absl::string_view id) {
  return id.substr(WithoutBirthTime(id).size());
}

}  // namespace

absl::StatusOr<std::string> DirectoryIdOf(const std::string& directory) {
  std::error_code error;
  const std::string path = std::filesystem::canonical(directory, error);
  // An overlay copies a directory of its lower layer at the first change, and that is its birth.
  if (!error) std::ignore = utimensat(AT_FDCWD, path.c_str(), nullptr, 0);
  struct stat found = {};
  if (error || stat(path.c_str(), &found) != 0)
    return absl::FailedPreconditionError(absl::StrCat(directory, " cannot be examined"));
  const std::string id = absl::StrCat(path, kInodeMark, found.st_ino);
  struct statx more = {};
  if (statx(AT_FDCWD, path.c_str(), 0, STATX_BTIME, &more) == 0 &&
      (more.stx_mask & STATX_BTIME) != 0 && more.stx_btime.tv_sec != 0) {
    return absl::StrCat(id, kBirthMark, more.stx_btime.tv_sec, ".",
                        absl::Dec(more.stx_btime.tv_nsec, absl::kZeroPad9));
  }
  return MayChangeInodes(path) ? absl::StrCat(id, kBirthMark, "unknown") : id;
}

absl::string_view WithoutBirthTime(absl::string_view id) {
  return id.substr(0, id.find(kBirthMark, id.rfind(kInodeMark)));
}

bool IsSameDirectory(absl::string_view id, absl::string_view other) {
  if (BirthTimeIn(id).empty() || BirthTimeIn(other).empty())
    return WithoutBirthTime(id) == WithoutBirthTime(other);
  return BirthTimeIn(id) == BirthTimeIn(other) &&
         id.substr(0, id.rfind(kInodeMark)) == other.substr(0, other.rfind(kInodeMark));
}

}  // namespace ringleader::coordinator
