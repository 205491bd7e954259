#include "standalone/temporary_directory.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/environment.h"
#include "common/base/logging.h"
#include "common/base/status.h"

namespace ringleader::standalone {
namespace {

constexpr absl::string_view kTemporaryPrefix = "ringleader-";

// The name includes that of the directory, so a renamed directory or a copy is never deleted.
std::string LockPathOf(const std::string& directory) {
  return JoinPath(directory, directory.substr(directory.rfind('/') + 1) + ".temporary");
}

void RemoveTemporary(const std::string& directory) {
  std::error_code error;
  std::filesystem::remove_all(directory, error);  // does not follow symbolic links
  if (error && error != std::errc::no_such_file_or_directory)
    LogWarning("the temporary data in ", directory, " stays: ", error.message());
}

void RemoveAbandoned(const std::string& parent) {
  FileSystem& files = PosixFileSystem();
  for (const std::string& name : files.List(parent).value_or(std::vector<std::string>())) {
    const std::string path = JoinPath(parent, name);
    struct stat info = {};
    if (!absl::StartsWith(name, kTemporaryPrefix) || lstat(path.c_str(), &info) != 0 ||
        !S_ISDIR(info.st_mode) || info.st_uid != geteuid() ||
        !files.Exists(LockPathOf(path)).value_or(false)) {
      continue;
    }
    if (const auto lock = files.Lock(LockPathOf(path)); lock.ok()) RemoveTemporary(path);
  }
}

}  // namespace

TemporaryDirectory::~TemporaryDirectory() {
  if (!path_.empty()) RemoveTemporary(path_);
}

absl::Status TemporaryDirectory::Create() {
  const std::string parent = EnvironmentValue("TMPDIR", "/tmp");
  RemoveAbandoned(parent);
  std::string path = JoinPath(parent, absl::StrCat(kTemporaryPrefix, "XXXXXX"));
  if (mkdtemp(path.data()) == nullptr) {
    return absl::FailedPreconditionError(
        absl::StrCat("cannot create a directory in ", parent, ". Set TMPDIR, or use --data"));
  }
  path_ = path;
  // The file gets its name only when it is locked, or another start could find it unlocked.
  const std::string unnamed = LockPathOf(path_) + ".new";
  ASSIGN_OR_RETURN(lock_, PosixFileSystem().Lock(unnamed));
  return PosixFileSystem().Rename(unnamed, LockPathOf(path_));
}

absl::Status TemporaryDirectory::Keep(const std::string& directory) {
  std::error_code error;
  const std::string real = std::filesystem::canonical(directory, error).string();
  if (error || !PosixFileSystem().Exists(LockPathOf(real)).value_or(false)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto lock, PosixFileSystem().Lock(LockPathOf(real)));
  RETURN_IF_ERROR(PosixFileSystem().RemoveFile(LockPathOf(real)));
  return PosixFileSystem().SyncDirectory(real);
}

}  // namespace ringleader::standalone
