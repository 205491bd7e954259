// TemporaryDirectory holds the data of a process without --data, and deletes it at the end. The
// process locks a file in it, so a later start can recognize the directories of killed processes.
#ifndef RINGLEADER_STANDALONE_TEMPORARY_DIRECTORY_H_
#define RINGLEADER_STANDALONE_TEMPORARY_DIRECTORY_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "common/env/file_system.h"

namespace ringleader::standalone {

class TemporaryDirectory {
 public:
  ~TemporaryDirectory();

  // Creates the directory in $TMPDIR, and deletes this user's abandoned ones there.
  absl::Status Create();
  const std::string& path() const { return path_; }

  // Keeps later starts from deleting `directory`, in case it was a temporary one.
  static absl::Status Keep(const std::string& directory);

 private:
  std::string path_;
  std::unique_ptr<FileLock> lock_;
};

}  // namespace ringleader::standalone

#endif  // RINGLEADER_STANDALONE_TEMPORARY_DIRECTORY_H_
