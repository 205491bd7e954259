#include "jobs/backup/backup_files.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/base/coding.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"

namespace ringleader::backup {
namespace {

constexpr absl::string_view kPlainMagic = "RLB1";
constexpr absl::string_view kEncryptedMagic = "RLE1";
constexpr size_t kChecksumBytes = 4;
constexpr uint64_t kFileBytesMax = 256 << 20;
constexpr size_t kIdTimeDigits = 14;
constexpr size_t kIdRandomDigits = 8;

std::string ManifestName(const std::string& id) { return id + "/manifest"; }

absl::Status DamagedFile(const std::string& name) {
  return absl::DataLossError(absl::StrCat("the backup file ", name, " is damaged"));
}

int64_t RestorableThrough(const v1::Manifest& manifest) {
  const coordinator::v1::Backup& backup = manifest.backup();
  return backup.state() == coordinator::v1::Backup::STATE_AVAILABLE ? backup.latest_us() : 0;
}

}  // namespace

bool IsBackupId(absl::string_view id) {
  return id.size() == kIdTimeDigits + 1 + kIdRandomDigits && id[kIdTimeDigits] == '-' &&
         std::ranges::count_if(id, absl::ascii_isxdigit) == kIdTimeDigits + kIdRandomDigits;
}

std::string BackupId(int64_t time_us, uint64_t request_id) {
  return absl::StrCat(absl::Dec(time_us / 1000, absl::kZeroPad14), "-",
                      absl::Hex(static_cast<uint32_t>(request_id), absl::kZeroPad8));
}

absl::Status BackupFiles::Write(const std::string& name, absl::string_view content) {
  std::string bytes;
  if (read_keys_) {
    ASSIGN_OR_RETURN(const crypto::KeyList keys, read_keys_());
    bytes = absl::StrCat(kEncryptedMagic, keys.Seal(name, content));
  } else {
    bytes = absl::StrCat(kPlainMagic, content);
  }
  PutFixed32(crc32c::Value(bytes), bytes);
  return store_.Put(name, bytes);
}

// The checksum covers the ciphertext, so a wrong key is never taken for damage.
absl::StatusOr<std::string> BackupFiles::Read(const std::string& name) {
  ASSIGN_OR_RETURN(const std::string bytes, store_.Get(name, kFileBytesMax));
  if (bytes.size() < kPlainMagic.size() + kChecksumBytes) return DamagedFile(name);
  const absl::string_view covered(bytes.data(), bytes.size() - kChecksumBytes);
  if (LoadFixed32(bytes.data() + covered.size()) != crc32c::Value(covered))
    return DamagedFile(name);
  const absl::string_view magic = covered.substr(0, kPlainMagic.size());
  const absl::string_view content = covered.substr(kPlainMagic.size());
  if (magic == kPlainMagic) return std::string(content);
  if (magic != kEncryptedMagic)
    return absl::DataLossError(absl::StrCat("the backup file ", name, " has a newer format"));
  const absl::Status no_key = absl::DataLossError(absl::StrCat(
      "the backup file ", name, " is encrypted with master key ",
      crypto::KeyList::NumberOf(content),
      " of the cluster that wrote it; give the coordinators that key with --master-keys"));
  if (!read_keys_) return no_key;
  ASSIGN_OR_RETURN(const crypto::KeyList keys, read_keys_());
  absl::StatusOr<std::string> opened = keys.Open(name, content);
  return opened.ok() ? std::move(opened) : no_key;
}

absl::StatusOr<std::vector<std::string>> BackupFiles::ListIds() {
  ASSIGN_OR_RETURN(std::vector<std::string> ids, store_.List(""));
  std::erase_if(ids, [](const std::string& id) { return !IsBackupId(id); });
  return ids;
}

absl::StatusOr<v1::Manifest> BackupFiles::ReadManifest(const std::string& id) {
  const absl::Status missing =
      absl::NotFoundError(absl::StrCat("Backup not found: ", id.substr(0, 64)));
  if (!IsBackupId(id)) return missing;
  const absl::StatusOr<std::string> bytes = Read(ManifestName(id));
  if (!bytes.ok()) return absl::IsNotFound(bytes.status()) ? missing : bytes.status();
  v1::Manifest manifest;
  if (!manifest.ParseFromString(*bytes) || manifest.backup().id() != id)
    return DamagedFile(ManifestName(id));
  return manifest;
}

// A coordinator that was paused may not know yet that another one leads and has continued.
absl::Status BackupFiles::WriteManifest(const v1::Manifest& manifest) {
  const absl::StatusOr<v1::Manifest> stored = ReadManifest(manifest.backup().id());
  if (!stored.ok() && !absl::IsNotFound(stored.status()) && !absl::IsDataLoss(stored.status()))
    return stored.status();
  if (stored.ok() && RestorableThrough(manifest) < RestorableThrough(*stored))
    return absl::AbortedError("another coordinator has continued this backup");
  return Write(ManifestName(manifest.backup().id()), manifest.SerializeAsString());
}

absl::StatusOr<v1::DataFile> BackupFiles::ReadData(const v1::Manifest& manifest,
                                                   const v1::Manifest::File& file) {
  const std::string name = absl::StrCat(manifest.backup().id(), "/", file.name());
  if (file.name().find('/') != std::string::npos)
    return DamagedFile(ManifestName(manifest.backup().id()));
  const absl::StatusOr<std::string> bytes = Read(name);
  if (absl::IsNotFound(bytes.status()))
    return absl::DataLossError(absl::StrCat("the backup file ", name, " is missing"));
  RETURN_IF_ERROR(bytes.status());
  v1::DataFile data;
  if (crc32c::Value(*bytes) != file.crc32c() || !data.ParseFromString(*bytes))
    return DamagedFile(name);
  return data;
}

absl::Status BackupFiles::AddData(const v1::DataFile& data, uint64_t writer,
                                  v1::Manifest* manifest) {
  v1::Manifest::File file;
  file.set_has_changes(!data.changes().empty());
  file.set_name(absl::StrCat(file.has_changes() ? "changes-" : "items-",
                             absl::Dec(manifest->files_size(), absl::kZeroPad6), "-",
                             absl::Hex(writer, absl::kZeroPad16)));
  for (const v1::DataFile::Change& change : data.changes()) {
    const int64_t time_us = change.record().time_us();
    file.set_first_us(file.first_us() == 0 ? time_us : std::min(file.first_us(), time_us));
    file.set_last_us(std::max(file.last_us(), time_us));
    file.set_overlaps_scan(file.overlaps_scan() || change.overlaps_scan());
  }
  const std::string bytes = data.SerializeAsString();
  file.set_crc32c(crc32c::Value(bytes));
  RETURN_IF_ERROR(Write(absl::StrCat(manifest->backup().id(), "/", file.name()), bytes));
  *manifest->add_files() = std::move(file);
  manifest->mutable_backup()->set_bytes(manifest->backup().bytes() + bytes.size());
  return absl::OkStatus();
}

absl::StatusOr<coordinator::v1::Transfer> BackupFiles::ReadTransfer(const std::string& id) {
  const absl::Status missing = absl::NotFoundError(absl::StrCat("Not found: ", id.substr(0, 64)));
  const absl::StatusOr<std::string> bytes = IsBackupId(id) ? Read("transfers/" + id) : missing;
  if (!bytes.ok()) return absl::IsNotFound(bytes.status()) ? missing : bytes.status();
  coordinator::v1::Transfer transfer;
  if (!transfer.ParseFromString(*bytes)) return DamagedFile("transfers/" + id);
  return transfer;
}

absl::Status BackupFiles::WriteTransfer(const coordinator::v1::Transfer& transfer) {
  return Write("transfers/" + transfer.id(), transfer.SerializeAsString());
}

absl::Status BackupFiles::Remove(const std::string& id) {
  RETURN_IF_ERROR(store_.Delete(ManifestName(id)));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, store_.List(id));
  for (const std::string& name : names) RETURN_IF_ERROR(store_.Delete(absl::StrCat(id, "/", name)));
  return absl::OkStatus();
}

}  // namespace ringleader::backup
