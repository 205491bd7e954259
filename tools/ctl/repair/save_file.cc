#include "ctl/repair/save_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/env/file_replacement.h"
#include "ctl/frame/item_text.h"
#include "ctl/transfer/import_files.h"
#include "model/json.h"

namespace ringleader::ctl {
namespace {

constexpr uint64_t kSaveCopyBytes = 1 << 20;

absl::Status SaveError(absl::string_view cause) {
  return MakeError(ErrorKind::kValidation, absl::StrCat("--save: ", cause));
}

absl::Status AsSaveError(const absl::Status& status) {
  return status.ok() ? status : SaveError(status.message());
}

absl::StatusOr<std::string> ReadPartOf(const RandomAccessFile& file, uint64_t offset,
                                       uint64_t size) {
  std::string bytes(size, '\0');
  ASSIGN_OR_RETURN(const size_t count, file.Read(offset, absl::MakeSpan(bytes)));
  if (count < size) return absl::DataLossError("another program has shortened the file");
  return bytes;
}

}  // namespace

absl::Status SaveFile::CheckIsNew(const std::string& path) {
  struct stat facts = {};
  if (stat(path.c_str(), &facts) != 0 || (S_ISREG(facts.st_mode) && facts.st_size == 0))
    return absl::OkStatus();
  return MakeError(ErrorKind::kValidation,
                   path + " exists, and may hold earlier items; --save needs a new file");
}

absl::StatusOr<std::unique_ptr<SaveFile>> SaveFile::Open(const std::string& path, bool continues) {
  // A limit on the size of files then causes an error, after which Sync removes the partial line.
  static_cast<void>(std::signal(SIGXFSZ, SIG_IGN));
  const int descriptor = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (descriptor < 0) return SaveError(absl::StrCat(path, ": ", std::strerror(errno)));
  std::unique_ptr<SaveFile> file(new SaveFile(path, descriptor));
  if (flock(descriptor, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
    return MakeError(ErrorKind::kConflict, "another command is saving its items to " + path);
  if (!continues) RETURN_IF_ERROR(CheckIsNew(path));
  RETURN_IF_ERROR(AsSaveError(file->Start()));
  return file;
}

// Some shares and drop boxes cannot sync a folder.
absl::Status SaveFile::Start() {
  RETURN_IF_ERROR(CheckIsLinked());
  FileSystem& files = PosixFileSystem();
  ASSIGN_OR_RETURN(size_, files.FileSize(path_));
  ASSIGN_OR_RETURN(file_, files.OpenForWrite(path_, WriteMode::kAppend));
  // The folder may be closed to new files, which must not stop the change.
  files.OpenForWrite(UnfinishedMarkOf(path_), WriteMode::kTruncate).IgnoreError();
  RETURN_IF_ERROR(EndLastLine());
  synced_size_ = size_;
  ASSIGN_OR_RETURN(const std::string target, files.FollowLinks(path_));
  const absl::Status synced = files.SyncDirectory(ParentPath(target));
  return absl::IsUnimplemented(synced) || absl::IsPermissionDenied(synced) ? absl::OkStatus()
                                                                           : synced;
}

// A crash can leave a part of a line. That line was not synced, so its item was not changed.
absl::Status SaveFile::EndLastLine() {
  ASSIGN_OR_RETURN(const auto file, PosixFileSystem().OpenForRead(path_));
  const uint64_t size = std::min<uint64_t>(size_, model::kJsonBytesMax);
  ASSIGN_OR_RETURN(std::string last, ReadPartOf(*file, size_ - size, size));
  last.erase(0, last.rfind('\n') + 1);
  if (last.empty()) return absl::OkStatus();
  if ((last.front() != '{' && last.front() != '\0') || ParseItem(last).ok())
    return file_->WriteAt(size_++, {"\n"});
  return file_->Truncate(size_ -= last.size());
}

absl::Status SaveFile::CheckIsLinked() const {
  struct stat facts = {};
  if (fstat(descriptor_, &facts) == 0 && facts.st_nlink > 0) return absl::OkStatus();
  return absl::NotFoundError(path_ + " has been deleted or replaced");
}

SaveFile::~SaveFile() {
  if (file_ != nullptr && size_ == 0 && !is_kept_ && CheckIsLinked().ok())
    PosixFileSystem().RemoveFile(path_).IgnoreError();
  if (file_ != nullptr) PosixFileSystem().RemoveFile(UnfinishedMarkOf(path_)).IgnoreError();
  close(descriptor_);
}

SaveFile::Line SaveFile::Add(const model::Item& item) {
  const size_t before = pending_.size();
  absl::StrAppend(&pending_, ItemText(item, /*is_dynamodb_json=*/true), "\n");
  const Line line{size_ + before, pending_.size() - before};
  if (pending_.size() >= kSaveCopyBytes) Flush();
  return line;
}

void SaveFile::Flush() {
  if (failure_.ok()) failure_ = file_->WriteAt(size_, {pending_});
  size_ += pending_.size();
  pending_.clear();
}

absl::Status SaveFile::Sync() {
  Flush();
  if (failure_.ok()) failure_ = file_->Sync();
  failure_.Update(CheckIsLinked());
  if (failure_.ok()) {
    synced_size_ = size_;
  } else {
    size_ = synced_size_;
    static_cast<void>(ftruncate(descriptor_, static_cast<off_t>(size_)) == 0);
  }
  return AsSaveError(failure_);
}

void SaveFile::Withdraw(Line line) {
  if (line.size > 0 && line.offset < synced_size_) withdrawn_[line.offset] = line.size;
}

absl::Status SaveFile::Finish() {
  if (withdrawn_.empty()) return absl::OkStatus();
  uint64_t withdrawn_bytes = 0;
  for (const auto& [offset, size] : withdrawn_) withdrawn_bytes += size;
  if (withdrawn_.begin()->first + withdrawn_bytes == size_)
    return file_->Truncate(size_ -= withdrawn_bytes);
  ASSIGN_OR_RETURN(const auto old, PosixFileSystem().OpenForRead(path_));
  ASSIGN_OR_RETURN(const auto replacement,
                   FileReplacement::Begin(PosixFileSystem(), path_, Readers::kOwner));
  withdrawn_[size_] = 0;
  uint64_t offset = 0;
  for (const auto& [end, skipped] : withdrawn_) {
    while (offset < end) {
      ASSIGN_OR_RETURN(const std::string bytes,
                       ReadPartOf(*old, offset, std::min(end - offset, kSaveCopyBytes)));
      RETURN_IF_ERROR(replacement->Append(bytes));
      offset += bytes.size();
    }
    offset += skipped;
  }
  return replacement->Commit();
}

}  // namespace ringleader::ctl
