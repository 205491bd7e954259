// FileReplacement is the one way to write a file that somebody relies on later. It writes a
// temporary file beside the target, syncs it, renames it and syncs the folder. After a failure or a
// power cut at any step, the target has either its old or its new content.
//
// A symbolic link stays, and the file that it names is replaced. A pipe, a device or an inherited
// descriptor such as /dev/stdout has no old content to keep, so it is written directly.
//
// An object belongs to one thread at a time. ReplaceFile (file_system.h) does all steps at once.
#ifndef RINGLEADER_COMMON_ENV_FILE_REPLACEMENT_H_
#define RINGLEADER_COMMON_ENV_FILE_REPLACEMENT_H_

#include <memory>
#include <string>

#include "common/env/file_system.h"

namespace ringleader {

class FileReplacement {
 public:
  // `file_system` must outlive the result. Returns UNAVAILABLE while another process is replacing
  // the same file. A temporary file that a killed process has left is removed.
  static absl::StatusOr<std::unique_ptr<FileReplacement>> Begin(FileSystem& file_system,
                                                                absl::string_view path,
                                                                Readers readers);
  // Removes the temporary file unless it was committed.
  ~FileReplacement();
  FileReplacement(const FileReplacement&) = delete;
  FileReplacement& operator=(const FileReplacement&) = delete;

  // After an error, every later call returns that error.
  absl::Status Append(absl::string_view data);
  // Makes the new content durable under the target's name. Nothing may be called afterwards.
  absl::Status Commit();
  // Makes Commit leave the target as it is, and write a file beside it whose name ends in `suffix`.
  // Returns that file's path. It must not be called for a stream.
  const std::string& Divert(absl::string_view suffix) {
    return target_.append(std::string(suffix));
  }

  // Returns true if the target is written directly.
  bool is_stream() const { return target_.empty(); }
  // Returns false once the target may have new content, even if Commit has failed afterwards.
  bool is_target_unchanged() const { return !temporary_.empty(); }

 private:
  FileReplacement(FileSystem& file_system, Readers readers)
      : file_system_(file_system), readers_(readers) {}

  FileSystem& file_system_;
  const Readers readers_;
  std::string target_;     // empty for a stream
  std::string temporary_;  // empty for a stream, and after the rename
  std::unique_ptr<WritableFile> file_;
  absl::Status failure_;
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_ENV_FILE_REPLACEMENT_H_
