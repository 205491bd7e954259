#include "common/encryption/open_directory.h"

#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/encryption/encrypted_file.h"

namespace ringleader {
namespace {

constexpr absl::string_view kConvertingSuffix = ".encrypting";
constexpr size_t kConvertChunkBytes = 256 << 10;

// Replaces a plain file by its encrypted form. The caller syncs the directory.
absl::Status ConvertFile(FileSystem& files, const Keyring& keyring, const std::string& path) {
  ASSIGN_OR_RETURN(const bool is_done, IsEncryptedFile(files, path));
  if (is_done) return absl::OkStatus();
  const std::string aside = absl::StrCat(path, kConvertingSuffix);
  ASSIGN_OR_RETURN(const auto plain, files.OpenForRead(path));
  ASSIGN_OR_RETURN(const auto encrypted,
                   CreateEncryptedFile(files, keyring, aside, WriteMode::kTruncate));
  std::string chunk(kConvertChunkBytes, '\0');
  for (uint64_t offset = 0;; offset += chunk.size()) {
    ASSIGN_OR_RETURN(const size_t size,
                     plain->Read(offset, absl::MakeSpan(chunk.data(), chunk.size())));
    RETURN_IF_ERROR(encrypted->Append(absl::string_view(chunk).substr(0, size)));
    if (size < chunk.size()) break;
  }
  RETURN_IF_ERROR(encrypted->Sync());
  RETURN_IF_ERROR(encrypted->Close());
  return files.Rename(aside, path);
}

// A file that the device cannot read stays as it is and clears `is_complete`. Its replica then
// counts as damaged, as it would without encryption, and the other replicas still start.
absl::Status ConvertTree(FileSystem& files, const Keyring& keyring, const std::string& directory,
                         bool& is_complete) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(directory));
  for (const std::string& name : names) {
    // A leftover of a crash is overwritten when its original, which sorts first, is converted.
    if (name == "lost+found" || absl::EndsWith(name, kConvertingSuffix)) continue;
    const std::string path = JoinPath(directory, name);
    ASSIGN_OR_RETURN(const bool is_directory, files.IsDirectory(path));
    const absl::Status converted = is_directory ? ConvertTree(files, keyring, path, is_complete)
                                                : ConvertFile(files, keyring, path);
    if (converted.ok()) continue;
    if (is_directory || !absl::IsDataLoss(converted)) return converted;
    LogWarning("a file stays unencrypted until the next start tries again: ", converted.message());
    files.RemoveFile(absl::StrCat(path, kConvertingSuffix)).IgnoreError();
    is_complete = false;
  }
  return files.SyncDirectory(directory);
}

absl::Status ConvertDirectory(FileSystem& files, Keyring& keyring, const DataDirectory& directory) {
  LogInfo("encrypting the existing data in ", directory.path);
  // The identity comes first. A build without encryption then refuses the directory, instead of
  // taking the converted tables for damage.
  RETURN_IF_ERROR(ConvertFile(files, keyring, JoinPath(directory.path, directory.identity_file)));
  RETURN_IF_ERROR(files.SyncDirectory(directory.path));
  const std::string groups = JoinPath(directory.path, "groups");
  ASSIGN_OR_RETURN(const bool has_groups, files.Exists(groups));
  bool is_complete = true;
  if (has_groups) RETURN_IF_ERROR(ConvertTree(files, keyring, groups, is_complete));
  return is_complete ? keyring.FinishConversion() : absl::OkStatus();
}

// Creates the keyring of a directory that has no usable one, unless its data needs the old one.
absl::StatusOr<std::unique_ptr<Keyring>> CreateFirstKeyring(FileSystem& files,
                                                            const DataDirectory& directory,
                                                            const crypto::KeyList& master_keys,
                                                            const RandomBytes& random_bytes,
                                                            const absl::Status& load_error) {
  const absl::StatusOr<bool> is_encrypted =
      IsEncryptedFile(files, JoinPath(directory.path, directory.identity_file));
  if (!is_encrypted.ok() && !absl::IsNotFound(is_encrypted.status())) return is_encrypted.status();
  ASSIGN_OR_RETURN(const bool has_log, files.Exists(JoinPath(directory.path, "log")));
  if (is_encrypted.value_or(false)) {
    const std::string message = absl::StrCat(
        directory.path, " is encrypted, but both copies of its keyring are missing or damaged (",
        load_error.message(),
        "). Check the disk, or restore one. Empty the directory only if the rest of the cluster "
        "serves all data; its replicas are then rebuilt from their peers");
    return absl::IsNotFound(load_error) ? absl::FailedPreconditionError(message)
                                        : absl::DataLossError(message);
  }
  if (!is_encrypted.ok() && has_log) {
    return absl::FailedPreconditionError(
        absl::StrCat(directory.path, " holds a log but no file '", directory.identity_file,
                     "', so it belongs to another kind of process or is damaged"));
  }
  return Keyring::Create(files, directory.path, master_keys, random_bytes,
                         /*is_converting=*/is_encrypted.ok());
}

}  // namespace

absl::StatusOr<std::unique_ptr<EncryptedFileSystem>> OpenEncryptedDirectory(
    FileSystem& files, const DataDirectory& directory, const crypto::KeyList& master_keys,
    const RandomBytes& random_bytes) {
  RETURN_IF_ERROR(CreateDirectories(files, directory.path));
  const auto lock = files.Lock(JoinPath(directory.path, directory.lock_file));
  if (absl::IsUnavailable(lock.status())) {
    return absl::UnavailableError(
        absl::StrCat("the data directory ", directory.path, " is in use by another process"));
  }
  RETURN_IF_ERROR(lock.status());
  auto loaded = Keyring::Load(files, directory.path, master_keys, random_bytes);
  if (absl::IsNotFound(loaded.status()) || absl::IsDataLoss(loaded.status())) {
    loaded = CreateFirstKeyring(files, directory, master_keys, random_bytes, loaded.status());
  }
  ASSIGN_OR_RETURN(std::unique_ptr<Keyring> keyring, std::move(loaded));
  // A process must start on a full disk, because only a running one can free space.
  const absl::Status rotated = keyring->Rotate(master_keys);
  if (!rotated.ok()) LogWarning("the keyring was not updated: ", rotated.message());
  if (keyring->is_converting()) {
    RETURN_IF_ERROR(Annotate(ConvertDirectory(files, *keyring, directory),
                             "encrypting the existing data, which the next start continues"));
  }
  return std::make_unique<EncryptedFileSystem>(files, directory, std::move(keyring));
}

absl::Status CheckPlainDirectory(FileSystem& files, const DataDirectory& directory) {
  // Other errors are left to the process, which reports them in its own terms.
  if (!files.Exists(JoinPath(directory.path, kKeyringFile)).value_or(false) &&
      !IsEncryptedFile(files, JoinPath(directory.path, directory.identity_file)).value_or(false)) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      absl::StrCat(directory.path, " is encrypted. The data is intact: give --master-keys"));
}

}  // namespace ringleader
