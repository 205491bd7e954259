// EncryptedFileSystem encrypts a data directory (common/encryption.md). It encrypts the
// process's identity file and everything under `groups/`, and passes other paths through. The log
// encrypts its own entries with the keys that KeyringOf gives it.
#ifndef RINGLEADER_COMMON_ENCRYPTION_ENCRYPTED_FILE_SYSTEM_H_
#define RINGLEADER_COMMON_ENCRYPTION_ENCRYPTED_FILE_SYSTEM_H_

#include <memory>
#include <string>
#include <vector>

#include "common/encryption/keyring.h"
#include "common/env/file_system.h"

namespace ringleader {

// A data directory, and the names that differ between nodes and coordinators.
struct DataDirectory {
  static DataDirectory OfNode(std::string path) { return {std::move(path), "identity", "lock"}; }
  static DataDirectory OfCoordinator(std::string path) {
    return {std::move(path), "coordinator.identity", "LOCK"};
  }

  std::string path;
  std::string identity_file;
  std::string lock_file;
};

class EncryptedFileSystem : public FileSystem {
 public:
  // `files` outlives the object. Paths must spell the directory as `directory.path` does.
  EncryptedFileSystem(FileSystem& files, const DataDirectory& directory,
                      std::unique_ptr<Keyring> keyring);

  Keyring& keyring() { return *keyring_; }

  absl::StatusOr<std::unique_ptr<RandomAccessFile>> OpenForRead(absl::string_view path) override;
  absl::StatusOr<std::unique_ptr<WritableFile>> OpenForWrite(absl::string_view path,
                                                             WriteMode mode) override;
  // Excludes the header.
  absl::StatusOr<uint64_t> FileSize(absl::string_view path) override;
  // These two refuse to give a file a name under which it would be read differently.
  absl::Status Rename(absl::string_view from, absl::string_view to) override;
  absl::Status Link(absl::string_view existing, absl::string_view to) override;
  // Hides the keyring, so that a new data directory looks empty.
  absl::StatusOr<std::vector<std::string>> List(absl::string_view path) override;

  void DropCached(absl::string_view path) override { files_.DropCached(path); }
  absl::StatusOr<bool> Exists(absl::string_view path) override { return files_.Exists(path); }
  absl::Status RemoveFile(absl::string_view path) override { return files_.RemoveFile(path); }
  absl::Status CreateDirectory(absl::string_view path) override {
    return files_.CreateDirectory(path);
  }
  absl::Status RemoveDirectory(absl::string_view path) override {
    return files_.RemoveDirectory(path);
  }
  absl::StatusOr<bool> IsDirectory(absl::string_view path) override {
    return files_.IsDirectory(path);
  }
  absl::Status SyncDirectory(absl::string_view path) override { return files_.SyncDirectory(path); }
  absl::StatusOr<uint64_t> FreeBytes(absl::string_view path) override {
    return files_.FreeBytes(path);
  }
  absl::StatusOr<Inodes> CountInodes(absl::string_view path) override {
    return files_.CountInodes(path);
  }
  absl::Status SyncExisting(absl::string_view path) override { return files_.SyncExisting(path); }
  absl::StatusOr<std::unique_ptr<FileLock>> Lock(absl::string_view path) override {
    return files_.Lock(path);
  }

 private:
  bool Encrypts(absl::string_view path) const;
  absl::Status CheckSameKind(absl::string_view from, absl::string_view to) const;

  FileSystem& files_;
  const std::string directory_;
  const std::string identity_path_;
  const std::string groups_prefix_;
  const std::unique_ptr<Keyring> keyring_;
};

// Returns the keyring if `files` is an EncryptedFileSystem, and null otherwise. The log finds its
// keys this way, so that no process can encrypt its tables and forget its log.
const Keyring* KeyringOf(FileSystem& files);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_ENCRYPTION_ENCRYPTED_FILE_SYSTEM_H_
