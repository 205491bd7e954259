#include "common/env/file_replacement.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"

namespace ringleader {
namespace {

absl::Status CopyInPlace(FileSystem& file_system, const std::string& from, const std::string& to) {
  ASSIGN_OR_RETURN(const auto source, file_system.OpenForRead(from));
  ASSIGN_OR_RETURN(const auto target, file_system.OpenForWrite(to, WriteMode::kTruncate));
  std::string bytes(1 << 20, '\0');
  for (uint64_t offset = 0;;) {
    ASSIGN_OR_RETURN(const size_t count, source->Read(offset, absl::MakeSpan(bytes)));
    if (count == 0) break;
    RETURN_IF_ERROR(target->Append(absl::string_view(bytes.data(), count)));
    offset += count;
  }
  RETURN_IF_ERROR(target->Sync());
  return target->Close();
}

// In a user's folder the name is hidden, so that no import, wildcard or other program takes the
// file for a finished one. That folder may also hold a file of the user's own that ends in ".new".
std::string TemporaryNameOf(std::string target, Readers readers) {
  if (readers == Readers::kGroup) return target + ".new";
  return target.insert(target.rfind('/') + 1, ".") + ".ringleader-new";
}

}  // namespace

absl::StatusOr<std::unique_ptr<FileReplacement>> FileReplacement::Begin(FileSystem& file_system,
                                                                        absl::string_view path,
                                                                        Readers readers) {
  if (path.empty()) return absl::NotFoundError("the name of the file is empty");
  std::unique_ptr<FileReplacement> replacement(new FileReplacement(file_system, readers));
  ASSIGN_OR_RETURN(replacement->file_, file_system.OpenIfStream(path));
  if (replacement->file_ != nullptr) return replacement;
  ASSIGN_OR_RETURN(replacement->target_, file_system.FollowLinks(path));
  const std::string temporary = TemporaryNameOf(replacement->target_, readers);
  ASSIGN_OR_RETURN(replacement->file_,
                   file_system.CreateReplacement(temporary, replacement->target_, readers));
  replacement->temporary_ = temporary;
  return replacement;
}

FileReplacement::~FileReplacement() {
  if (!temporary_.empty()) file_system_.RemoveFile(temporary_).IgnoreError();
}

absl::Status FileReplacement::Append(absl::string_view data) {
  if (failure_.ok()) failure_ = file_->Append(data);
  return failure_;
}

absl::Status FileReplacement::Commit() {
  RETURN_IF_ERROR(failure_);
  RETURN_IF_ERROR(file_->Sync());
  if (is_stream()) return file_->Close();
  // The open file keeps other processes from the temporary name, so it is closed after the rename.
  const absl::Status renamed = file_system_.Rename(temporary_, target_);
  // A mount point cannot be renamed over. A complete copy exists at every moment all the same.
  if (absl::IsFailedPrecondition(renamed) && readers_ == Readers::kAnyone) {
    const std::string complete = std::exchange(temporary_, "");
    const absl::Status copied = CopyInPlace(file_system_, complete, target_);
    if (copied.ok()) return file_system_.RemoveFile(complete);
    return {copied.code(),
            absl::StrCat(copied.message(), "; ", complete, " has all of the new content")};
  }
  RETURN_IF_ERROR(renamed);
  temporary_.clear();
  RETURN_IF_ERROR(file_->Close());
  const absl::Status synced = file_system_.SyncDirectory(ParentPath(target_));
  // A server needs a disk that can sync a folder. A user may write to any share or drop box.
  const bool is_impossible = absl::IsUnimplemented(synced) || absl::IsPermissionDenied(synced);
  return is_impossible && readers_ != Readers::kGroup ? absl::OkStatus() : synced;
}

absl::Status ReplaceFile(FileSystem& file_system, absl::string_view path, absl::string_view content,
                         Readers readers) {
  ASSIGN_OR_RETURN(const auto replacement, FileReplacement::Begin(file_system, path, readers));
  RETURN_IF_ERROR(replacement->Append(content));
  return replacement->Commit();
}

}  // namespace ringleader
