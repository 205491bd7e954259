#include "common/encryption/encrypted_file_system.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/encryption/encrypted_file.h"

namespace ringleader {

EncryptedFileSystem::EncryptedFileSystem(FileSystem& files, const DataDirectory& directory,
                                         std::unique_ptr<Keyring> keyring)
    : files_(files),
      directory_(directory.path),
      identity_path_(JoinPath(directory.path, directory.identity_file)),
      groups_prefix_(JoinPath(directory.path, "groups/")),
      keyring_(std::move(keyring)) {}

// The identity's prefix also matches the temporary file that replaces it.
bool EncryptedFileSystem::Encrypts(absl::string_view path) const {
  return absl::StartsWith(path, groups_prefix_) || absl::StartsWith(path, identity_path_);
}

absl::StatusOr<std::unique_ptr<RandomAccessFile>> EncryptedFileSystem::OpenForRead(
    absl::string_view path) {
  return Encrypts(path) ? OpenEncryptedFile(files_, *keyring_, path) : files_.OpenForRead(path);
}

absl::StatusOr<std::unique_ptr<WritableFile>> EncryptedFileSystem::OpenForWrite(
    absl::string_view path, WriteMode mode) {
  return Encrypts(path) ? CreateEncryptedFile(files_, *keyring_, path, mode)
                        : files_.OpenForWrite(path, mode);
}

absl::StatusOr<uint64_t> EncryptedFileSystem::FileSize(absl::string_view path) {
  ASSIGN_OR_RETURN(const uint64_t size, files_.FileSize(path));
  return Encrypts(path) ? size - std::min(size, kEncryptedHeaderBytes) : size;
}

absl::Status EncryptedFileSystem::CheckSameKind(absl::string_view from,
                                                absl::string_view to) const {
  if (Encrypts(from) == Encrypts(to)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("only one of ", from, " and ", to, " is an encrypted path; copy the content"));
}

absl::Status EncryptedFileSystem::Rename(absl::string_view from, absl::string_view to) {
  RETURN_IF_ERROR(CheckSameKind(from, to));
  return files_.Rename(from, to);
}

absl::Status EncryptedFileSystem::Link(absl::string_view existing, absl::string_view to) {
  RETURN_IF_ERROR(CheckSameKind(existing, to));
  return files_.Link(existing, to);
}

absl::StatusOr<std::vector<std::string>> EncryptedFileSystem::List(absl::string_view path) {
  ASSIGN_OR_RETURN(std::vector<std::string> names, files_.List(path));
  if (path == directory_) {
    std::erase_if(names, [](const auto& name) { return absl::StartsWith(name, kKeyringFile); });
  }
  return names;
}

const Keyring* KeyringOf(FileSystem& files) {
  auto* encrypted = dynamic_cast<EncryptedFileSystem*>(&files);
  return encrypted == nullptr ? nullptr : &encrypted->keyring();
}

}  // namespace ringleader
